using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>Checks a protocol's own options before anything is started or written.</summary>
public static class ProtocolCheck
{
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range: the one line to show.</exception>
    public static void Run(IProtocol protocol, ReplicaId self, QuorumSystem quorums, Config settings, Func<IStateMachine> machine)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        _ = Epochs.EpochOptions.Create(settings);
        protocol.Settings.Check(settings);
        ConfiguredPlacement.Validate(protocol, settings);
        using var store = new MemoryJournalStore();
        protocol.Validate(new ReplicaContext
        {
            Self = self,
            Quorums = quorums,
            Links = NoLinks.Instance,
            Store = store,
            Journal = ActorRefs.Nobody,
            Settings = settings,
            StateMachine = machine,
            Random = static _ => new SeededRandom(0),
        });
    }

    /// <summary>For the <see cref="IProtocol.Validate"/> of a protocol that orders each object by itself.</summary>
    /// <exception cref="ArgumentException">The state machine does not fall apart into objects: the one line to show.</exception>
    public static void RequireObjects(IProtocol protocol, ReplicaContext context)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        ArgumentNullException.ThrowIfNull(context);
        if (context.OwnStateMachine is not IObjectStateMachine)
        {
            throw new ArgumentException($"algorithm = {protocol.Name} orders each object separately, "
                + $"but the state machine {context.OwnStateMachine.GetType().Name} does not implement "
                + $"{nameof(IObjectStateMachine)}; implement it, or use paxos, which accepts any state machine");
        }
    }

    /// <summary>For the <see cref="IProtocol.Validate"/> of a protocol that lacks some read modes: with one of those as the setting <c>read</c> every plain read would fail.</summary>
    /// <exception cref="ArgumentException">The setting names one that it lacks: the one line to show.</exception>
    public static void RequireReadMode(IProtocol protocol, ReplicaContext context)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        ArgumentNullException.ThrowIfNull(context);
        var (mode, offered) = (context.Settings.GetString("read"), protocol.Promises.ReadModes.Select(static mode => mode.ToString().ToLowerInvariant()).ToArray());
        if (!offered.Contains(mode))
        {
            throw new ArgumentException(
                $"paxi.read = {mode}; with algorithm = {protocol.Name} it must be one of: "
                + string.Join(", ", offered));
        }
    }

    /// <summary>For a check that sends nothing.</summary>
    private sealed class NoLinks : ILinks
    {
        public static readonly NoLinks Instance = new();

        public void Send(ReplicaId to, IWireMessage message) => throw new InvalidOperationException(
            "a protocol must not send messages while its options are checked");

        public void Broadcast(IWireMessage message) => throw new InvalidOperationException(
            "a protocol must not send messages while its options are checked");
    }
}
