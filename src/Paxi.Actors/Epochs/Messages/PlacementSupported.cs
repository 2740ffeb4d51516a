using Paxi.Actors.Epochs;
using Paxi.Actors.Epochs.State;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Compatibility;

/// <summary>
/// Finds out whether every voter can read an epoch with placement rules (quorums by key prefix). Releases up to 0.3.0
/// cannot, and would lose their vote in such an epoch. They ignore the question.
/// </summary>
internal sealed class VoterSupport(IEpochHost host, IEpochState state, EpochOptions options)
{
    private readonly Dictionary<ReplicaId, TimeSpan> _heardAt = [];
    private TimeSpan? _askedAt;

    /// <summary>Asks the voters that have not confirmed, at most twice in a heartbeat interval.</summary>
    /// <param name="since">Earlier answers do not count, because a voter may have been downgraded.</param>
    /// <returns>Those voters. There are none if the current epoch has a placement.</returns>
    public ReplicaId[] AskUnconfirmed(TimeSpan since)
    {
        ReplicaId[] unconfirmed = state.Current.HasPlacement ? [] : [.. state.Current.Voters.Where(IsUnconfirmed)];
        if (unconfirmed.Length > 0 && !(host.Now - _askedAt < options.BeatInterval / 2))
        {
            _askedAt = host.Now;
            host.Send(unconfirmed, new PlacementSupported(state.Self, WantsReply: true));
        }

        return unconfirmed;

        bool IsUnconfirmed(ReplicaId voter) =>
            voter != state.Self && !(_heardAt.TryGetValue(voter, out var at) && at >= since);
    }

    public void OnSupported(PlacementSupported message)
    {
        if (state.Current.Members.Contains(message.From))
        {
            _heardAt[message.From] = host.Now;
        }

        if (message.WantsReply)
        {
            host.Send(message.From, new PlacementSupported(state.Self, WantsReply: false));
        }
    }
}

/// <summary>The sender can enter an epoch with a placement.</summary>
internal sealed record PlacementSupported(ReplicaId From, bool WantsReply) : IWireMessage
{
    public static void Register(WireRegistry registry, byte tag) => registry.Register<PlacementSupported>(
        tag, KernelRoles.Epochs, static (message, writer) => writer.Bool(message.WantsReply),
        static (ref reader, from) => new(from, reader.Bool()));
}
