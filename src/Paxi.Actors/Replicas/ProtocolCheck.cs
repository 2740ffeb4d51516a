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
    /// <summary>Validates the settings, and calls <see cref="IProtocol.Validate"/> with an empty journal.</summary>
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range. The message is one line for the user.</exception>
    public static void Run(
        IProtocol protocol, ReplicaId self, QuorumSystem quorums, Config settings, Func<IStateMachine> machine)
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

    /// <summary>
    /// Requires an <see cref="IObjectStateMachine"/>. A protocol that orders each object separately calls this from
    /// <see cref="IProtocol.Validate"/>.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The state machine is not divided into objects. The message is one line for the user.
    /// </exception>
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

    /// <summary>
    /// Requires that the protocol offers the mode in the setting <c>read</c>, because every default read would
    /// otherwise fail. A protocol that lacks some read modes calls this from <see cref="IProtocol.Validate"/>.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The protocol lacks that mode. The message is one line for the user.
    /// </exception>
    public static void RequireReadMode(IProtocol protocol, ReplicaContext context)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        ArgumentNullException.ThrowIfNull(context);
        var mode = context.Settings.GetString("read");
        var offered = protocol.Promises.ReadModes.Select(static mode => mode.ToString().ToLowerInvariant()).ToArray();
        if (!offered.Contains(mode))
        {
            throw new ArgumentException(
                $"paxi.read = {mode}; with algorithm = {protocol.Name} it must be one of: "
                + string.Join(", ", offered));
        }
    }

    private sealed class NoLinks : ILinks
    {
        public static readonly NoLinks Instance = new();

        public void Send(ReplicaId to, IWireMessage message) => throw new InvalidOperationException(
            "a protocol must not send messages while its options are checked");

        public void Broadcast(IWireMessage message) => throw new InvalidOperationException(
            "a protocol must not send messages while its options are checked");
    }
}
