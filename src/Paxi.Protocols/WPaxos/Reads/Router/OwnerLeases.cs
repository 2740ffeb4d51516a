using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The read leases that this replica holds, with which it answers reads without asking a quorum (rule 2 in
/// LeaseMessages.cs). Each acceptor grants one lease for all objects, and reports those that were stolen in a stream of
/// losses. An object is covered while a phase-2 quorum has leases running, and has confirmed it in the current streams.
/// <code>
/// Idle           → Renewing   a read in the mode "leader" arrives for an owned object
/// Renewing       → Idle       none has arrived for the idle timeout
/// Idle, Renewing → Off        the replica is about to stop; it starts here if the cluster has no leases
/// </code>
/// If "leader" is the default mode, a member starts in Renewing and is never Idle. Each write then confirms its object,
/// even long before the first read.
/// </summary>
internal sealed class OwnerLeases(RouterContext router, OwnerPool owners)
{
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(5);

    private readonly Lease?[] _leases = new Lease?[router.Replica.Members.Length];
    private State _state = InitialState(router);

    /// <summary>The number of requests that were answered under a lease.</summary>
    public long Reads { get; private set; }

    /// <summary>Whether a read in the mode "leader" may be answered now. Leases are renewed from here on.</summary>
    /// <param name="hasNewSlot">As in <see cref="OfferRead"/>.</param>
    public bool TryRead(Place place, bool hasNewSlot)
    {
        var now = router.Now;
        if (_state is Idle)
        {
            _state = new Renewing();
            Renew();
        }

        if (_state is not Renewing renewing)
        {
            return false;
        }

        renewing.ReadAt = now;
        var isCovered = hasNewSlot && Covers(place, renewing.Confirmations.GetValueOrDefault(place.Object), now);
        if (isCovered && place.Ballot.Owner != router.Self)
        {
            throw new InvariantException("a lease covers only its holder's ballots",
                $"{router.Self} would read {place.Object} in ballot {place.Ballot}");
        }

        Reads += isCovered ? 1 : 0;
        return isCovered;
    }

    /// <summary>Records that these members have confirmed the place's ballot in a round.</summary>
    public void OnConfirmed(Place place, long round, VoteSet members)
    {
        if (_state is Renewing { Confirmations: var table } && !place.Ballot.IsZero)
        {
            table[table.GetOrAdd(place.Object, out _)] = new Confirmation(place.Ballot, round, members);
        }
    }

    /// <summary>A vote confirms its ballot too, so even the first read after a write is local.</summary>
    public void OnVoted(VoteRound round)
    {
        for (var index = 0; _state is Renewing && index < round.Accepts.Proposals.Count; index++)
        {
            OnConfirmed(round.Accepts.Proposals[index].Place, round.Number, round.VotesFor(index));
        }
    }

    public void OnRenewed(Renewed renewed)
    {
        if (!router.IsFromMember(renewed.From) || renewed.Start != router.Start || renewed.SentAt > router.Now)
        {
            return;
        }

        foreach (var lost in renewed.Lost)
        {
            owners.SeeBallot(lost.Object, lost.Ballot);
        }

        ref var lease = ref _leases[router.Quorums.IndexOf(renewed.From)];
        var until = renewed.SentAt + router.Options.LeaseTerm;
        if (until - router.Now > router.Options.LeaseDuration)
        {
            throw new InvariantException("a holder relies on a lease no longer than it is granted",
                $"that of {renewed.From} would last {until - router.Now} instead of {router.Options.LeaseDuration}");
        }

        if (lease is null || until >= lease.Until)
        {
            var firstRound = lease?.Stream == renewed.Stream ? lease.FirstRound : router.NextRound();
            lease = new Lease(renewed.Stream, firstRound, renewed.Cursor, until);
        }
    }

    public void OnTick()
    {
        if (_state is not Renewing renewing)
        {
            return;
        }

        if (router.Options.ReadsUnderLeases)
        {
            // A replica without objects needs no lease. It only opens the streams, which must precede its first write.
            Renew(onlyMissing: owners.Table is { Owned: 0, Active: 0 });
        }
        else if (router.Now - renewing.ReadAt < IdleTimeout)
        {
            Renew();
        }
        else
        {
            _state = new Idle();
        }
    }

    /// <summary>
    /// Between two epochs, ends the leases of erased objects, and of those that the local acceptor has promised to
    /// another replica. Its <see cref="BallotSeen"/> may have been lost, and the new owner does not wait after that
    /// promise.
    /// </summary>
    /// <param name="ownLosses">
    /// Returns the local acceptor's losses in a stream, or null if the stream has ended.
    /// </param>
    public void Revoke(List<ObjectKey> erased, Func<ulong, Place[]?> ownLosses)
    {
        if (_state is Renewing { Confirmations: var table }
            && _leases[router.Quorums.IndexOf(router.Self)] is { } own && ownLosses(own.Stream) is { } losses)
        {
            erased.ForEach(table.Remove);
            Array.ForEach(losses, lost => owners.Table.See(lost.Object, lost.Ballot, router.Now));
        }
        else
        {
            _state = new Off();
        }
    }

    /// <summary>Continues with the leases of the last epoch, after their <see cref="Revoke"/>.</summary>
    public void Resume(OwnerLeases before)
    {
        if (before._state is Renewing)
        {
            _state = before._state;
            before._leases.CopyTo(_leases, 0);
        }
    }

    /// <summary>Gives up the leases until the roles restart.</summary>
    public void End()
    {
        if (_state is Renewing)
        {
            router.Send(router.Neighbours.All, new ReleaseLease(router.Self, router.Start));
        }

        _state = new Off();
    }

    private static State InitialState(RouterContext router)
    {
        if (!router.Options.HasLeasesIn(router.Replica))
        {
            return new Off();
        }

        return router.Options.ReadsUnderLeases && router.Quorums.IndexOf(router.Self) >= 0
            ? new Renewing()
            : new Idle();
    }

    private bool Covers(Place place, Confirmation confirmation, TimeSpan now)
    {
        if (confirmation.Ballot != place.Ballot || owners.Table[place.Object] is not { IsOwned: true } row
            || row.Ballot != place.Ballot)
        {
            return false;
        }

        var granted = VoteSet.Empty;
        foreach (var member in confirmation.Members)
        {
            if (_leases[member] is { } lease && lease.FirstRound <= confirmation.Round && now < lease.Until)
            {
                granted = granted.With(member);
            }
        }

        return router.VotersOf(place.Object) is { ExcludesSelf: false } voters
            && voters.Quorums.IsPhase2Quorum(granted);
    }

    /// <summary>
    /// All members are asked, because the quorums differ between objects. A replica that does not hear its peers, or
    /// whose disk has stalled, cannot promise. It lets its leases expire, or each takeover would wait for them.
    /// </summary>
    private void Renew(bool onlyMissing = false)
    {
        if (router.Replica.IsDiskStalled)
        {
            return;
        }

        foreach (var member in router.Neighbours.All.Except(router.Neighbours.Suspected))
        {
            var lease = _leases[member];
            if (onlyMissing && lease is not null)
            {
                continue;
            }

            router.Replica.Links.Send(
                router.Replica.Members[member],
                new Renew(router.Self, router.Start, router.Now, lease?.Stream ?? 0, lease?.Cursor ?? 0));
        }
    }

    /// <param name="FirstRound">Rounds from this one on were sent after the stream had begun.</param>
    private sealed record Lease(ulong Stream, long FirstRound, long Cursor, TimeSpan Until);

    private readonly record struct Confirmation(Ballot Ballot, long Round, VoteSet Members);

    private closed class State;

    private sealed class Off : State;

    private sealed class Idle : State;

    private sealed class Renewing : State
    {
        public TimeSpan ReadAt { get; set; }

        /// <summary>The last confirmation of each object. It survives the passivation of the owner actor.</summary>
        public ObjectTable<Confirmation> Confirmations { get; } = new();
    }
}
