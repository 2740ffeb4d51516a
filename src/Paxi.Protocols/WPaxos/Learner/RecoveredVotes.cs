using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The votes that a replica finds in its journal at a start. If all replicas have restarted, acknowledged writes exist
/// only in such votes, and no table has them until they are decided again.
/// </summary>
internal sealed class RecoveredVotes(ReplicaContext context, WPaxosOptions options, LearnerTable table)
{
    /// <summary>The most objects that the owners are asked to settle with one heartbeat.</summary>
    private const int MaxPerCheck = 256;

    /// <summary>Longer than an acceptor waits before it has its votes settled.</summary>
    private const int ElectionTimeoutsWithoutProgress = 10;

    private readonly List<Place> _open = [];
    private TimeSpan? _progressAt;

    public bool AreSettled => _open.Count == 0;

    /// <summary>Call it after the checkpoints are in the table.</summary>
    public void Load() => _open.AddRange(WPaxosJournal.ReadVotes(context.Store).Select(static vote => vote.Place)
        .Where(IsOpen).Reverse().DistinctBy(static place => place.Object));

    /// <summary>Has the objects settled that this replica owned. Call it after the tables are compared.</summary>
    /// <returns>True if all votes are executed, or the rest cannot be decided, as while a zone is down.</returns>
    public bool TrySettle(TimeSpan now)
    {
        _progressAt = _open.RemoveAll(place => !IsOpen(place)) > 0 ? now : _progressAt ?? now;
        if (_open.Count == 0 || now - _progressAt > ElectionTimeoutsWithoutProgress * options.ElectionTimeout)
        {
            _open.Clear();
            _open.TrimExcess();
            return true;
        }

        (ObjectKey, Ballot)[] own =
        [
            .. _open.Where(place => place.Ballot.Owner == context.Self).Take(MaxPerCheck)
                .Select(static place => (place.Object, place.Ballot)),
        ];
        if (own.Length > 0 && _progressAt == now)
        {
            context.Role(WPaxosRoles.Owners).Tell(new Unsettled(own), ActorRefs.NoSender);
        }

        return false;
    }

    private bool IsOpen(Place vote) => vote.Slot > table.Executed(vote.Object);
}
