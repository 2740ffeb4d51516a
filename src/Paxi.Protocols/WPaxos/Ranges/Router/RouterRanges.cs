using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Phase 1a for a range (RangeMessages.cs). It acquires the ranges that <see cref="RangeDemand"/> chooses, and
/// reacquires those that this replica has lost in a restart or a change of the voters. Every acceptor scans its table
/// for each request, so the replica acquires one range at a time, and at most one per election timeout.
/// </summary>
internal sealed class RouterRanges(RouterContext router)
{
    /// <summary>The maximum number of promised ranges. Each new key is compared with all of them.</summary>
    private const int MaxRanges = 256;

    /// <summary>The maximum backoff, in retransmit intervals. The scan of a large table delays the answer.</summary>
    private const int MaxIntervals = 32;

    private readonly RangeDemand _demand = new(router);

    /// <summary>
    /// A range from a joint epoch would be safe, because its phase 1 needs quorums of both the old and the new voters.
    /// But the replica would lose it when that epoch ends.
    /// </summary>
    private readonly bool _isAllowed = router.Replica.Epoch is { Level: >= Epoch.RangesLevel, IsJoint: false };

    private Acquisition? _acquisition;
    private TimeSpan _nextStartAt;

    /// <summary>The prefix that is acquired next. It is in use, so it precedes the ranges that were lost.</summary>
    private ObjectKey? _wanted;

    private RangeFloors Floors => router.Ranges.Floors;

    private bool MayStart => _isAllowed && _acquisition is null && router.Now >= _nextStartAt;

    public (string, object)[] Status() =>
        [("ranges", router.Ranges.Count), ("created-in-ranges", router.Counts.CreatedInRanges)];

    public void Receive(IRangeMessage message)
    {
        switch (message)
        {
            case RangePromise promise:
                OnPromise(promise);
                break;
            case FloorsChanged changed:
                // The next new key shows whether a prefix is still wanted after an overlapping range was promised.
                if (_wanted is { } prefix && Floors.Overlapping(prefix) != changed.Floors.Overlapping(prefix))
                {
                    _wanted = null;
                }

                router.Ranges.Update(changed.Floors);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the router");
        }
    }

    /// <summary>Call this when another replica becomes a key's first owner, or this one does by phase 1.</summary>
    public void OnCreated(ObjectKey key, ReplicaId creator)
    {
        if (_isAllowed && (_demand.OnCreated(key, creator) ?? LostPrefixOf(key)) is { } prefix
            && prefix != _acquisition?.Range.Prefix)
        {
            _wanted = prefix;
            TryAcquireWanted();
        }
    }

    public void OnTick()
    {
        if (_acquisition is { } acquisition)
        {
            RetransmitOrGiveUp(acquisition);
            return;
        }

        TryAcquireWanted();
        foreach (var range in Floors.Ranges)
        {
            if (IsLost(range))
            {
                TryAcquire(range.Prefix);
            }
        }
    }

    private ObjectKey? LostPrefixOf(ObjectKey key) =>
        router.Ranges.RangeOf(key) is { } range && IsLost(range) ? range.Prefix : null;

    private bool IsLost(RangeBallot range) => !router.Ranges.Holds(range) && SuccessorOf(range) == router.Self;

    /// <summary>
    /// The replica that should hold a promised range. A promise never expires, so a range needs a holder even if it
    /// gets no new keys. Only the holder can read the range's absent keys without a phase-1 quorum.
    /// </summary>
    private ReplicaId? SuccessorOf(RangeBallot range)
    {
        var (voters, owner) = (router.VotersOf(range.Prefix), range.Ballot.Owner);
        return voters.Group.NewVoters.Contains(router.Quorums.IndexOf(owner))
            ? owner
            : voters.FallbackOwner(range.Prefix, owner.Zone);
    }

    private void TryAcquireWanted()
    {
        if (_wanted is { } prefix && MayStart)
        {
            _wanted = null;
            TryAcquire(prefix);
        }
    }

    private void TryAcquire(ObjectKey prefix)
    {
        if (!MayStart)
        {
            return;
        }

        var voters = router.VotersOf(prefix);
        if (!voters.CanPrepare || voters.IsGone(router.Self))
        {
            return;
        }

        var range = new RangeBallot(prefix, Floors.Overlapping(prefix).Ballot.Next(router.Self));
        if (range.IsValid && HasRoomFor(range))
        {
            _nextStartAt = router.Now + router.Options.ElectionTimeout;
            _acquisition = new Acquisition(range, voters);
            Ask(_acquisition);
        }
    }

    /// <summary>The prefixes of home zones are exempt, because the settings limit their number.</summary>
    private bool HasRoomFor(RangeBallot range) =>
        router.Options.Homes.HomeOf(range.Prefix.Span)?.Prefix.Length == range.Prefix.Length
        || Floors.With(range).Ranges.Length <= Math.Max(MaxRanges, Floors.Ranges.Length);

    /// <summary>All members are asked, so that their next ballots in the range are above this one.</summary>
    private void Ask(Acquisition acquisition)
    {
        acquisition.RepeatAt = router.Now + (acquisition.Intervals * router.Options.RetransmitInterval);
        acquisition.Intervals = Math.Min(2 * acquisition.Intervals, MaxIntervals);
        var silent = VoteSet.All(router.Quorums.Members.Length).Except(acquisition.Promised);
        router.Send(silent, new PrepareRange(router.Self, acquisition.Range));
    }

    private void RetransmitOrGiveUp(Acquisition acquisition)
    {
        var (prefix, ballot) = acquisition.Range;
        if (Floors.Overlapping(prefix).Ballot > ballot || !acquisition.Voters.HasQuorums)
        {
            _acquisition = null;
        }
        else if (router.Now >= acquisition.RepeatAt)
        {
            Ask(acquisition);
        }
    }

    private void OnPromise(RangePromise promise)
    {
        if (!router.IsFromMember(promise.From) || _acquisition is not { } acquisition
            || promise.Range != acquisition.Range)
        {
            return;
        }

        acquisition.Promised = acquisition.Promised.With(router.Quorums.IndexOf(promise.From));
        acquisition.Existing = acquisition.Existing.Union(promise.Existing);
        if (acquisition.Promised.Contains(router.Quorums.IndexOf(router.Self))
            && acquisition.Voters.Quorums.IsPhase1Quorum(acquisition.Promised))
        {
            router.Ranges.Add(acquisition.Range, acquisition.Existing);
            _acquisition = null;
        }
    }

    /// <summary>The phase 1 of one range.</summary>
    private sealed class Acquisition(RangeBallot range, KeyVoters voters)
    {
        public RangeBallot Range => range;

        public KeyVoters Voters => voters;

        public VoteSet Promised { get; set; }

        /// <summary>The keys that those members have reported.</summary>
        public KeyFilter Existing { get; set; } = KeyFilter.For(0);

        public TimeSpan RepeatAt { get; set; }

        /// <summary>The delay after the next transmission, in retransmit intervals.</summary>
        public int Intervals { get; set; } = 1;
    }
}
