using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Limits how many objects of one placement rule are in phase 1 at a time. Phase 1 takes messages for each object, and
/// heartbeats wait behind them. Without a limit, a burst of new keys on slow machines causes retransmissions,
/// suspicions and steals, which add more messages until nothing completes.
/// <para>
/// A fixed limit would be too low for long links. The limit therefore grows with each round trip while phase 1 takes
/// about as long as it does without load, and shrinks in proportion when it takes longer. A run is the phase 1 of
/// one object.
/// </para>
/// </summary>
internal sealed class Phase1Window(RouterContext router, OwnerPool owners, KeyVoters voters)
{
    private const int MinLimit = 16, InitialLimit = 128, MaxLimit = 8192;

    /// <summary>
    /// The growth factor while nothing queues. It is high, because waiting clients try other replicas.
    /// </summary>
    private const int FastGrowth = 8;

    private readonly Dictionary<ObjectKey, Run> _running = [];

    /// <summary>For each member, the number of the latest run that it has answered.</summary>
    private readonly long[] _answered = new long[router.Replica.Members.Length];

    /// <summary>
    /// The waiting ballots. An entry is obsolete unless it equals <see cref="ActiveOwner.Deferred"/>.
    /// </summary>
    private readonly Queue<(ObjectKey Object, Ballot Ballot)> _deferred = new();

    /// <summary>The retransmissions that were not sent, by the number of their run.</summary>
    private readonly Dictionary<long, Prepare> _withheld = [];

    /// <summary>Runs up to this one began under a higher limit, and say nothing about the current one.</summary>
    private long _reducedAfter;

    private int _limit = InitialLimit;
    private long _lastRunNumber;
    private TimeSpan _unloadedDuration;

    /// <summary>A peer counts as late after twice this delay.</summary>
    private TimeSpan MaxQueueingDelay => router.Options.ElectionTimeout / 4;

    /// <summary>Whether the ballot may be sent now. If not, the owner actor is paused until it is its turn.</summary>
    public bool TryAdmit(ActiveOwner owner, Ballot ballot)
    {
        if (_running.ContainsKey(owner.Key))
        {
            return true;
        }

        if (_running.Count < _limit)
        {
            Admit(owner.Key);
            return true;
        }

        if (owner.Deferred != ballot)
        {
            owner.Deferred = ballot;
            _deferred.Enqueue((owner.Key, ballot));
            owners.Tell(owner.Key, new Preparing.Deferred(ballot));
        }

        return false;
    }

    /// <summary>If the member has skipped earlier objects, their messages were lost, and are sent again.</summary>
    public void OnPromise(Promise promise)
    {
        var member = router.Quorums.IndexOf(promise.From);
        var number = _running.GetValueOrDefault(promise.Object).Number;
        for (var skipped = Math.Max(_answered[member] + 1, number - MaxLimit); skipped < number; skipped++)
        {
            if (_withheld.TryGetValue(skipped, out var prepare))
            {
                router.Replica.Links.Send(promise.From, prepare);
            }
        }

        _answered[member] = Math.Max(_answered[member], number);
    }

    /// <summary>
    /// Sends a ballot again, except to members that are probably still working on earlier objects of a burst. As in
    /// <see cref="Retransmissions{T}"/>, the newest objects are always repeated, and their answers reveal losses.
    /// </summary>
    public void Repeat(VoteSet members, Prepare prepare)
    {
        var isInBurst = _running.TryGetValue(prepare.Object, out var run) && _running.Count > MinLimit
            && run.Number <= _lastRunNumber - MinLimit;
        foreach (var member in members)
        {
            if (isInBurst && _answered[member] < run.Number)
            {
                _withheld[run.Number] = prepare;
            }
            else
            {
                router.Replica.Links.Send(router.Replica.Members[member], prepare);
            }
        }
    }

    /// <summary>Call this whenever the owner actor has won, lost or given up.</summary>
    public void End(ActiveOwner owner, bool isWon)
    {
        owner.Deferred = default;
        if (_running.Remove(owner.Key, out var run))
        {
            _withheld.Remove(run.Number);
            AdjustLimit(run, isWon);
            ResumeDeferred();
        }
    }

    private void Admit(ObjectKey key) => _running[key] = new Run(++_lastRunNumber, router.Now, _running.Count + 1);

    private void AdjustLimit(Run run, bool isWon)
    {
        if (run.Number <= _reducedAfter)
        {
            return;
        }

        var (duration, load) = (router.Now - run.Since, run.Load);
        _unloadedDuration = isWon && load <= MinLimit ? duration : _unloadedDuration;
        var allowed = _unloadedDuration + MaxQueueingDelay;
        if (duration > allowed && load > MinLimit)
        {
            // One object may be slow for a reason of its own, so a single reduction is bounded.
            var fitting = Math.Max((int)(load * (allowed / duration)), _running.Count / 4);
            (_limit, _reducedAfter) = (Math.Clamp(fitting, MinLimit, _limit), _lastRunNumber);
        }
        else if (isWon && _deferred.Count > 0)
        {
            var hasMuchRoom = duration - _unloadedDuration < MaxQueueingDelay / FastGrowth;
            _limit = Math.Min(Math.Max(_limit + 1, hasMuchRoom ? FastGrowth * load : 0), MaxLimit);
        }
    }

    /// <summary>Without quorums no ballot is sent, so all actors are resumed to let their requests time out.</summary>
    private void ResumeDeferred()
    {
        while ((_running.Count < _limit || !voters.HasQuorums) && _deferred.TryDequeue(out var next))
        {
            if (owners.Table.Find(next.Object) is { } owner && owner.Deferred == next.Ballot)
            {
                owner.Deferred = default;
                owners.Tell(owner.Key, new Preparing.Resumed(next.Ballot));
                if (voters.HasQuorums)
                {
                    Admit(owner.Key);
                }
            }
        }
    }

    /// <summary>The phase 1 of one object. Runs are numbered in the order of their admission.</summary>
    /// <param name="Load">How many objects were in phase 1 when this one began.</param>
    private readonly record struct Run(long Number, TimeSpan Since, int Load);
}
