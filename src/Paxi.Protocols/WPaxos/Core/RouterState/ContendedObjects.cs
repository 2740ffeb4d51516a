using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

// Why one of two competing transactions always finishes.
//
// A coordinator steals the objects that it lacks, which aborts any transaction that is using them elsewhere. Backoffs
// cannot end that under load, because each new transaction steals again. Wound-wait ends it with priorities: a
// transaction may abort one of lower priority, and waits for one of higher priority. Here, the priority belongs to the
// coordinator, and a transaction waits in the winner's queue. With the usual priority by age, a shared object would
// change its owner for most transactions, at the cost of a phase 1 each time.
//
//   1. A replica claims an object, and tells all others, when one of its transactions loses that object. With a
//      backlog, it does so even if the transaction has not reserved the object yet.
//   2. A transaction runs at the replica with the highest priority that claims any of its objects. That is checked
//      again before each object is taken. The same replica settles what an aborted attempt has left.
//   3. A replica does not hand over a claimed object, and a request for that object alone does not steal it.
//   4. Within a replica, transactions reserve their objects in ascending order, and wait for each in FIFO order. They
//      first wait in TransactionQueue, and "transaction" below means a whole group. Before that, a transaction may
//      take its unclaimed objects once, in a prefetch. That is an attempt under the same rules, which proposes nothing.
//
// Assume that no replica fails, that messages arrive in time, and that distances are stable. If transactions keep
// aborting each other, some replicas claim objects (1). Let W be the one with the highest priority. Once its claim of
// an object has arrived, no other replica begins to take that object (2, 3). So a transaction of n objects at W is
// aborted only during n short periods, each of which ends with one more claim. It cannot deadlock or be overtaken at W
// (4), so it finishes. Each competitor is in W's queue by then, where the same holds for it. A queue that is too long
// drops transactions before they propose anything, and so keeps completing the others.
//
// There is one exception to rule 2. Another replica may settle an aborted attempt if it has found an unclaimed object
// of it, if it would have priority over W, or if W has not done so in time. That can abort a transaction at W, which
// then claims the lost object too. The argument does not cover a replica that needs more than MaxClaims claims, or one
// whose link to W is cut.
//
// A much faster replica may replace W. Its priority is higher, so that happens at most once for each replica. Claims
// affect only where a transaction runs, and never what is decided.

/// <summary>The objects for which transactions compete, and the replicas that claim those transactions.</summary>
internal sealed class ContendedObjects(RouterContext router)
{
    /// <summary>The limit for the claims of one replica, which take eight bytes each in a message.</summary>
    private const int MaxClaims = 4096;

    /// <summary>The election timeouts for which a replica repeats a claim after the last sign of contention.</summary>
    private const int IdleTimeouts = 20;

    /// <summary>A smaller difference between round trips may be noise, and is not worth an abort.</summary>
    private static readonly TimeSpan s_minGain = TimeSpan.FromMilliseconds(20);

    /// <summary>The announced claims. They include this replica's, which thus expire when they do elsewhere.</summary>
    private SortedDictionary<ReplicaId, Claimant> _claimants = [];

    /// <summary>The claims that this replica repeats, with the origin of the transaction that renewed each.</summary>
    private SortedDictionary<ulong, (ReplicaId Origin, TimeSpan RenewedAt)> _ownClaims = [];
    private TimeSpan _repeatAt;

    /// <summary>The number of objects that this replica claims.</summary>
    public int Count => _ownClaims.Count;

    /// <summary>Whether this replica had many transactions at the last tick.</summary>
    public bool IsBusy { get; set; }

    /// <summary>How long an announcement is valid. A claim is announced four times in this period.</summary>
    private TimeSpan Validity => 2 * router.Options.ElectionTimeout;

    /// <summary>Continues with the claims of an epoch with the same members.</summary>
    public void Resume(ContendedObjects before)
    {
        _claimants = before._claimants;
        _ownClaims = before._ownClaims;
    }

    public bool IsClaimed(ObjectKey key) => ClaimantOf([key], router.Self) is not null;

    /// <summary>
    /// The replica with the highest priority that claims one of the objects; null if there is none. A shorter round
    /// trip to a quorum has priority, and then the lower ID.
    /// </summary>
    /// <param name="asked">The replica to which the claimant would have to reply.</param>
    public ReplicaId? ClaimantOf(ReadOnlySpan<ObjectKey> objects, ReplicaId asked)
    {
        if (_claimants.Count == 0)
        {
            return null;
        }

        var voters = router.VotersOf(objects[0]);
        ReplicaId? best = null;
        var shortest = TimeSpan.MaxValue;
        foreach (var (replica, claimant) in _claimants)
        {
            var canServe = voters.CanTakeOver(replica) && !router.Neighbours.IsLinkCut(replica, asked);
            var roundTrip = claimant.RoundTripTo(voters);
            if (canServe && roundTrip < shortest && claimant.ClaimsAny(objects))
            {
                best = replica;
                shortest = roundTrip;
            }
        }

        return best;
    }

    /// <summary>
    /// Whether this replica should replace that claimant. Each group of transactions blocks the object for a round, so
    /// the round trip limits the throughput.
    /// </summary>
    public bool ShouldReplace(ReplicaId claimant, ObjectKey key)
    {
        var voters = router.VotersOf(key);

        // An idle replica gets the resends of slow transactions, and must not take their objects only to measure.
        if (voters.WriteRoundTrip is not { } measured)
        {
            router.Probe.SendIfDue();
            return false;
        }

        // What a busy replica announces protects its own claims, but must not win it further ones.
        var own = OwnRoundTripTo(voters);
        return IsMuchShorter(IsBusy && measured > own ? measured : own, _claimants[claimant].RoundTripTo(voters));
    }

    /// <summary>Whether that claimant would be chosen even if this replica claimed the object too.</summary>
    public bool HasPriorityOverSelf(ReplicaId claimant, ObjectKey key)
    {
        var voters = router.VotersOf(key);
        var own = TimeSpan.FromMilliseconds((uint)OwnRoundTripTo(voters).TotalMilliseconds);
        return (_claimants[claimant].RoundTripTo(voters), claimant).CompareTo((own, router.Self)) < 0;
    }

    /// <summary>Claims the object, or renews the claim.</summary>
    public void Claim(ObjectKey key, ReplicaId origin)
    {
        var hash = StableHash.Of(key);
        if (!_ownClaims.ContainsKey(hash))
        {
            if (_ownClaims.Count == MaxClaims)
            {
                return;
            }

            Announce([hash]);
        }

        _ownClaims[hash] = (origin, router.Now);
    }

    /// <summary>
    /// Call this for each object of a transaction that runs here because of a claim. Transactions from a single origin
    /// would not compete, so they let the claim end, and the object follows its users again.
    /// </summary>
    public void OnUsed(ObjectKey key, ReplicaId origin)
    {
        var isContended = _ownClaims.TryGetValue(StableHash.Of(key), out var last)
            ? last.Origin != origin
            : ClaimantOf([key], router.Self) is { } claimant && claimant != router.Self;
        if (isContended)
        {
            Claim(key, origin);
        }
    }

    /// <param name="claims">A member's announcement.</param>
    public void Record(Claims claims)
    {
        if (!_claimants.TryGetValue(claims.From, out var claimant))
        {
            _claimants[claims.From] = claimant = new Claimant();
        }

        claimant.RoundTripMilliseconds = claims.RoundTripMilliseconds;

        // Claims that have ended but not yet expired may be as many as the current ones.
        foreach (var hash in claims.Objects.TakeWhile(_ => claimant.ValidUntil.Count < 2 * MaxClaims))
        {
            claimant.ValidUntil[hash] = router.Now + Validity;
        }
    }

    public void OnTick()
    {
        var now = router.Now;
        if (_claimants.Count == 0 || now < _repeatAt)
        {
            return;
        }

        _repeatAt = now + (Validity / 4);
        RemoveWhere(_ownClaims, claim => now - claim.RenewedAt > IdleTimeouts * router.Options.ElectionTimeout);
        if (_ownClaims.Count > 0)
        {
            Announce([.. _ownClaims.Keys]);
        }

        foreach (var claimant in _claimants.Values)
        {
            RemoveWhere(claimant.ValidUntil, until => until < now);
        }

        RemoveWhere(_claimants, static claimant => claimant.ValidUntil.Count == 0);
    }

    private static bool IsMuchShorter(TimeSpan one, TimeSpan other) => 2 * one < other && one + s_minGain < other;

    private static void RemoveWhere<TKey, TValue>(SortedDictionary<TKey, TValue> entries, Func<TValue, bool> match)
        where TKey : notnull
    {
        foreach (var (key, _) in entries.Where(entry => match(entry.Value)).ToArray())
        {
            entries.Remove(key);
        }
    }

    private void Announce(ulong[] hashes)
    {
        var roundTrips = router.Neighbours.Groups.Select(voters => (uint)OwnRoundTripTo(voters).TotalMilliseconds);
        var claims = new Claims(router.Self, [.. roundTrips], hashes);
        Record(claims);
        foreach (var peer in router.Replica.Members.Where(member => member != router.Self))
        {
            router.Replica.Links.Send(peer, claims);
        }
    }

    /// <summary>
    /// Priorities must be stable, so the announced value is kept until it is clearly wrong. A claimant that has
    /// measured nothing yet counts as fast.
    /// </summary>
    private TimeSpan OwnRoundTripTo(KeyVoters voters)
    {
        var measured = voters.WriteRoundTrip ?? TimeSpan.Zero;
        var announced = _claimants.GetValueOrDefault(router.Self)?.RoundTripTo(voters) ?? measured;

        // Load lengthens the measured round trips. An idle replica would take the claim, and become as slow.
        if (IsBusy && announced > TimeSpan.Zero && measured > announced)
        {
            return announced;
        }

        return IsMuchShorter(measured, announced) || IsMuchShorter(announced, measured) ? measured : announced;
    }

    private sealed class Claimant
    {
        public IReadOnlyList<uint> RoundTripMilliseconds { get; set; } = [];

        public SortedDictionary<ulong, TimeSpan> ValidUntil { get; } = [];

        public TimeSpan RoundTripTo(KeyVoters voters) =>
            TimeSpan.FromMilliseconds(RoundTripMilliseconds.ElementAtOrDefault(voters.Group.Index));

        public bool ClaimsAny(ReadOnlySpan<ObjectKey> objects)
        {
            foreach (var key in objects)
            {
                if (ValidUntil.ContainsKey(StableHash.Of(key)))
                {
                    return true;
                }
            }

            return false;
        }
    }
}
