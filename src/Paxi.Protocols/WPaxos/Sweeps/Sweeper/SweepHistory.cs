using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks the size of the lists of erased keys, which are kept for voters that have missed a sweep. It deletes them
/// when every voter has started its roles in this epoch. The voters gossip which ones have, because some of them may
/// have no link to each other.
/// </summary>
internal sealed class SweepHistory
{
    private const int TicksBetweenRepeats = 16;

    private readonly ReplicaContext _context;
    private readonly IActorRef _self;
    private VoteSet _startedVoters;
    private int _ticksUntilReport;

    public SweepHistory(ReplicaContext context, IActorRef self)
    {
        (_context, _self) = (context, self);
        _startedVoters = context.Quorums.IndexOf(context.Self) is >= 0 and var selfIndex && !context.Epoch.IsJoint
            ? VoteSet.Empty.With(selfIndex)
            : VoteSet.Empty;
        var counted = context.KeptFromLastEpoch<Size>(nameof(SweepHistory)) ?? new Size(0, 0);
        Bytes = counted.Bytes
            + SweepRecords.ReadIndex(context.Store, counted.UpTo, SweptEpoch).Sum(static list => list.Bytes);
    }

    public long Bytes { get; private set; }

    /// <summary>The voters that may still need the lists.</summary>
    public VoteSet Awaited => VoteSet.All(_context.Members.Length).Except(_startedVoters);

    private long SweptEpoch => _context.Epoch.Generation.SweptEpoch;

    /// <summary>
    /// Saves the size for the next epoch. A joining replica may fetch older lists, so it counts again.
    /// </summary>
    public void Keep() =>
        _context.KeepForNextEpoch(
            nameof(SweepHistory), _startedVoters.IsEmpty ? new Size(0, 0) : new Size(SweptEpoch, Bytes));

    public void OnTick()
    {
        if (Bytes == 0 || _startedVoters.IsEmpty)
        {
            return;
        }

        if (_ticksUntilReport-- == 0)
        {
            _ticksUntilReport = TicksBetweenRepeats;
            _context.Links.Broadcast(new SweepsApplied(_context.Self, _startedVoters));
        }

        if (Awaited.IsEmpty)
        {
            var lists = SweepRecords.ReadIndex(_context.Store, 0, SweptEpoch);
            _context.Journal.Tell(
                new Persist([.. lists.SelectMany(static list => SweepRecords.Forgotten(list.Epoch))], this), _self);
            Bytes = 0;
        }
    }

    public void OnApplied(SweepsApplied applied)
    {
        if (_startedVoters.IsEmpty)
        {
            return;
        }

        var newlyStarted = applied.Voters.Intersect(Awaited);
        (_startedVoters, _ticksUntilReport) =
            (_startedVoters.Union(newlyStarted), newlyStarted.IsEmpty ? _ticksUntilReport : 0);
        if (Bytes == 0 && !_startedVoters.Except(applied.Voters).IsEmpty)
        {
            _context.Links.Send(applied.From, new SweepsApplied(_context.Self, _startedVoters));
        }
        else if (Bytes == 0 && !Awaited.IsEmpty && _ticksUntilReport-- == 0)
        {
            // The sender may reach the others only through this replica.
            _ticksUntilReport = TicksBetweenRepeats;
            _context.Links.Broadcast(new SweepsApplied(_context.Self, _startedVoters));
        }
    }

    private sealed record Size(long UpTo, long Bytes);
}
