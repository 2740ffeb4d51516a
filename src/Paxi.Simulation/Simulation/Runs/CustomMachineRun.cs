using System.Collections.Immutable;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>The commands of a run that replicates a custom state machine.</summary>
internal sealed class CustomMachineRun(RunContext run, ProbeClients probes)
{
    /// <summary>How many commands are generated in search of a write.</summary>
    private const int MaxSamples = 100;

    /// <summary>The generator of custom commands, or null for a run of the key-value store.</summary>
    /// <exception cref="ArgumentException">The protocol cannot replicate that state machine.</exception>
    public static Func<Random, Invoke>? Commands(
        IProtocol protocol, RunOptions options, FaultPlan plan, ImmutableArray<int> zoneSizes)
    {
        if (options is not { StateMachine: { } make, Commands: { } generate })
        {
            return null;
        }

        if (protocol.Promises is not { Linearizable: true, Order: not CommandOrder.None })
        {
            throw new ArgumentException(
                $"algorithm = {protocol.Name} does not guarantee an order of commands, "
                + "which is needed to check a state machine; use a protocol that does, such as paxos");
        }

        var settings = Reference.Section(HoconParser.Parse(plan.Settings));
        var quorums = protocol.CreateQuorums([.. SimulatedCluster.Ids(zoneSizes)], settings);
        ProtocolCheck.Run(protocol, quorums.Members[0], quorums, settings, make);
        var machine = make();
        return random => generate(random) is { IsEmpty: false } body
            ? new Invoke(body, machine.IsReadOnly(body.Span))
            : throw new ArgumentException($"{nameof(RunOptions.Commands)} returned an empty command");
    }

    /// <summary>
    /// Checks that each replica answers a command, a write if possible. A refusal counts, as the state may require it.
    /// </summary>
    public bool InvokeEverywhere(Func<Random, Invoke> generate)
    {
        var random = new SeededRandom(run.Options.Seed).Fork("late commands");
        var missing = run.Healthy.ToHashSet();
        string? refusal = null;
        foreach (var replica in run.Healthy)
        {
            probes.SendUntilDone(
                probes.Add([replica]), Write, () => missing.Remove(replica), why => refusal = why, IsRefused);
        }

        return run.Reach(
            () => missing.Count == 0,
            () => $"no command was answered at {string.Join(", ", missing.Order())} ({refusal})");

        Invoke Write() =>
            Enumerable.Range(0, MaxSamples).Select(_ => generate(random)).FirstOrDefault(command => !command.IsReadOnly)
            ?? generate(random);

        static bool IsRefused(Reply reply) =>
            reply.Outcome == Outcome.Failed && reply.FailureKind
                is FailureKind.Invalid or FailureKind.FailedPrecondition or FailureKind.StoreFull
                or FailureKind.Unsupported;
    }
}
