using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>Runs of a custom state machine.</summary>
public sealed partial class SimulationRun
{
    /// <summary>How many commands are generated in search of a write.</summary>
    private const int MaxSamples = 100;

    /// <summary>How long a replica is down for its upgrade.</summary>
    private static readonly TimeSpan s_upgrade = TimeSpan.FromMilliseconds(200);

    /// <summary>Whose upgrade is not due yet.</summary>
    private readonly Queue<ReplicaId> _outdated = new();

    private void BeginOutdated()
    {
        if (_options.UpgradeFrom is not { } earlier)
        {
            return;
        }

        var random = new SeededRandom(_options.Seed).Fork("upgrade");
        foreach (var replica in Shuffled(random))
        {
            _cluster.Machines[replica] = earlier;
            _outdated.Enqueue(replica);
        }

        var isExpected = World.IsExpected!;
        World.IsExpected = failure => isExpected(failure) || IsLeftBehind(failure);
    }

    /// <summary>
    /// While a replica has no vote, the others may begin to use the new version. Then it is right to stop until its
    /// upgrade.
    /// </summary>
    private bool IsLeftBehind(WorldFailure failure) =>
        failure.Message.Contains(OutdatedMachineException.MessageFragment, StringComparison.Ordinal)
        && _cluster.Machines.Keys.Any(replica =>
            _cluster.Node(replica).System.Name == failure.System && _cluster.Epochs.WasEverOut(replica));

    private void UpgradeWhenDue()
    {
        var replicas = _cluster.Replicas.Length;
        if (_outdated.Count > 0
            && 2L * _begun * replicas >= (long)_workload.Operations * (replicas - _outdated.Count + 1))
        {
            var replica = _outdated.Dequeue();
            World.ScheduleOnce(TimeSpan.Zero, () => Upgrade(replica));
        }
    }

    private void Upgrade(ReplicaId replica)
    {
        if (!_cluster.Machines.Remove(replica))
        {
            return;
        }

        _cluster.Coverage["replicas upgraded"]++;
        if (_cluster.Node(replica) is not { IsUp: true } node)
        {
            return;
        }

        if (_injector.IsHealed)
        {
            node.Restart();
        }
        else
        {
            _injector.Crash(replica, s_upgrade, tears: false);
        }
    }

    /// <summary>Faults may have kept the clients from getting so far.</summary>
    private void EndUpgrade()
    {
        _outdated.Clear();
        Array.ForEach([.. _cluster.Machines.Keys], Upgrade);
    }

    /// <summary>The generator of custom commands, or null for a run of the key-value store.</summary>
    /// <exception cref="ArgumentException">The protocol cannot replicate that state machine.</exception>
    private Func<Random, Invoke>? CustomCommands(IProtocol protocol, RunOptions options)
    {
        if (options is not { StateMachine: { } make, Commands: { } generate })
        {
            return null;
        }

        if (protocol.Promises is not { Linearizable: true, Order: not CommandOrder.None })
        {
            throw new ArgumentException(
                $"algorithm = {protocol.Name} promises no order of commands, "
                + "by which a state machine is judged; paxos does");
        }

        var settings = Reference.Section(ConfigurationFactory.ParseString(_plan.Settings));
        var quorums = protocol.CreateQuorums([.. SimulatedCluster.Ids(_sizes)], settings);
        ProtocolCheck.Run(protocol, quorums.Members[0], quorums, settings, make);
        var machine = make();
        return random => generate(random) is { IsEmpty: false } body
            ? new Invoke(body, machine.IsReadOnly(body.Span))
            : throw new ArgumentException($"{nameof(RunOptions.Commands)} drew a command of no bytes");
    }

    /// <summary>
    /// Each replica gets a write, if there are any. A refusal is an answer too: the state may allow no more.
    /// </summary>
    private bool InvokeEverywhere(Func<Random, Invoke> generate)
    {
        var random = new SeededRandom(_options.Seed).Fork("late commands");
        var missing = Whole.ToHashSet();
        string? refusal = null;
        foreach (var replica in Whole)
        {
            SendUntilDone(LateClient([replica]), Write, () => missing.Remove(replica), why => refusal = why, IsRefused);
        }

        return Reach(
            () => missing.Count == 0, _options.LivenessBound,
            () => $"no command was answered at {string.Join(", ", missing.Order())} ({refusal})");

        Invoke Write() =>
            Enumerable.Range(0, MaxSamples).Select(_ => generate(random)).FirstOrDefault(command => !command.IsReadOnly)
            ?? generate(random);

        static bool IsRefused(Reply reply) =>
            reply.Outcome == Outcome.Failed && reply.Error!.Split(':')[0] is "invalid" or "refused";
    }
}
