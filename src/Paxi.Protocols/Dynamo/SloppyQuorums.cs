using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Collects R or W answers for each request from the first healthy nodes of its preference list, and repairs the stale
/// owners that a read finds (Dynamo, sections 4.5, 4.6 and 5).
/// <code>
/// Created    --Begin------------------------------------------------> Waiting
/// Waiting    --enough answers on both rings-------------------------> Answered
/// Waiting    --timeout; the client gets no answer-------------------> Ended
/// Answered   --a put at once; a get after its last answer or a timeout, with read repair--> Ended
/// </code>
/// The requests of one batch go to different nodes and end separately, so they cannot share a round.
/// </summary>
/// <param name="answer">Called when a request has enough answers.</param>
/// <param name="abandon">Called instead when it times out.</param>
internal sealed class SloppyQuorums(
    ReplicaContext context, DynamoOptions options, Placement placement, Peers peers, ITimeProvider clock,
    Action<QuorumRequest> answer, Action<QuorumRequest> abandon)
{
    private const long MaxHeldBytes = 128 << 20;

    /// <summary>The most bytes of read repairs in one tick. Anti-entropy repairs the rest.</summary>
    private const long MaxRepairBytes = 4 << 20;

    private readonly Outbox _stores =
        new(context.Links, options.MaxBatchBytes, entries => new Store(context.Self, entries));

    private readonly Outbox _fetches =
        new(context.Links, options.MaxBatchBytes, entries => new Fetch(context.Self, entries));

    /// <summary>The requests that are waiting or answered, by number.</summary>
    private readonly Dictionary<long, QuorumRequest> _requests = [];

    /// <summary>The read repairs since the last tick. Each is sent once in a tick.</summary>
    private readonly HashSet<(ObjectKey Key, int Owner)> _repairs = [];
    private long _repairBytes;

    /// <summary>The sum of <see cref="QuorumRequest.HeldBytes"/> over the requests that have not ended.</summary>
    private long _heldBytes;

    /// <summary>While this is true, no request is admitted, and no read begins to hold versions of its own.</summary>
    public bool IsFull => _heldBytes > MaxHeldBytes;

    public long RepairCount { get; private set; }

    /// <summary>Sets the request's versions, and counts them towards the memory limit.</summary>
    public void Hold(QuorumRequest request, Versions versions)
    {
        _heldBytes += versions.Size - request.HeldBytes;
        (request.Versions, request.HeldBytes) = (versions, versions.Size);
    }

    /// <param name="local">This node's versions, which count as its answer.</param>
    public void BeginRead(QuorumRequest request, Versions local)
    {
        (request.Versions, request.LocalDigest) = (local, local.Digest);
        request.UpToDate = request.Answered = placement.Self < 0 ? VoteSet.Empty : VoteSet.Empty.With(placement.Self);
        Begin(request);
    }

    public void Begin(QuorumRequest request)
    {
        request.MoveTo(RequestState.Waiting);
        request.BeganAt = request.SentAt = clock.MonotonicClock;
        _requests.Add(request.Number, request);
        Ask(request, repeat: false);
    }

    public void OnStored(Stored stored, int member)
    {
        foreach (var number in stored.Requests)
        {
            if (_requests.TryGetValue(number, out var request) && !request.IsRead)
            {
                request.Answered = request.Answered.With(member);
                Advance(request);
            }
        }
    }

    public void OnFetched(Fetched fetched, int member)
    {
        foreach (var entry in fetched.Entries)
        {
            if (!_requests.TryGetValue(entry.Request ?? 0, out var request) || !request.IsRead
                || (IsFull && request.HeldBytes == 0 && entry.Versions is not null))
            {
                continue;
            }

            if (entry.Versions?.Merge(request.Versions) is { } merged && merged.Digest != request.Versions.Digest)
            {
                Hold(request, merged);
                request.UpToDate = VoteSet.Empty;
            }

            if ((entry.Versions?.Digest ?? request.LocalDigest) == request.Versions.Digest)
            {
                request.UpToDate = request.UpToDate.With(member);
            }

            request.Answered = request.Answered.With(member);
            Advance(request);
        }
    }

    /// <summary>Ends the requests that have timed out. The waiting ones ask stand-ins, and retransmit.</summary>
    public void OnTick()
    {
        var now = clock.MonotonicClock;
        _repairs.Clear();
        _repairBytes = 0;
        foreach (var request in _requests.Values.OrderBy(static request => request.Number).ToArray())
        {
            var isWaiting = request.State == RequestState.Waiting;
            var timeout = isWaiting ? DynamoOptions.RequestTimeout : options.SuspectAfter;
            if (now - context.Saturation.TimeoutStart(request.BeganAt) >= timeout)
            {
                End(request);
            }
            else if (isWaiting)
            {
                // The interval grows, because retransmissions make a slow node slower.
                var interval = options.RetransmitInterval + ((request.SentAt - request.BeganAt) / 4);
                var repeat = now - request.SentAt >= interval && !context.Saturation.MayBeQueued(request.SentAt, now);
                request.SentAt = repeat ? now : request.SentAt;
                Ask(request, repeat);
            }
        }
    }

    public void Flush()
    {
        _stores.Send();
        _fetches.Send();
    }

    /// <summary>
    /// Owners are asked even when they are suspected. A write wants N copies. A read asks stand-ins, which know little,
    /// only if too few owners are healthy.
    /// </summary>
    /// <param name="repeat">Whether to ask the silent nodes again, and not only those that are new.</param>
    private void Ask(QuorumRequest request, bool repeat)
    {
        var (alreadyAsked, wanted) = (request.Asked, request.IsRead ? request.Needed : options.N);
        var (old, @new) = (placement.Old(request.Partition), placement.New(request.Partition));

        // A stand-in without room answers only pings. It is never suspected, so a write skips it after a while.
        var skipped = request.IsRead || clock.MonotonicClock - request.BeganAt < 3 * options.SuspectAfter
            ? peers.Suspected
            : peers.Suspected.Union(alreadyAsked.Except(request.Answered).Except(placement.Owners(request.Partition)));
        request.AskedOld = request.AskedOld.Union(old.Owners).Union(old.First(wanted, skipped));
        request.AskedNew = request.AskedNew.Union(@new.Owners).Union(@new.First(wanted, skipped));
        var (outbox, entry) = request.IsRead
            ? (_fetches, new Entry(request.Number, request.Key, request.LocalDigest, null))
            : (_stores, new Entry(request.Number, request.Key, null, request.Versions));
        foreach (var member in request.Asked.Except(request.Answered).Except(repeat ? VoteSet.Empty : alreadyAsked))
        {
            peers.Expect(member);
            outbox.Add(context.Members[member], entry);
        }

        Advance(request);
    }

    private void Advance(QuorumRequest request)
    {
        if (request.State == RequestState.Waiting && HasQuorum(request))
        {
            request.MoveTo(RequestState.Answered);
            answer(request);
        }

        if (request.State == RequestState.Answered && !AwaitsLateAnswers(request))
        {
            End(request);
        }
    }

    private bool HasQuorum(QuorumRequest request) =>
        placement.Old(request.Partition).AreEnough(request.Answered.Intersect(request.AskedOld), request.Needed)
        && placement.New(request.Partition).AreEnough(request.Answered.Intersect(request.AskedNew), request.Needed);

    /// <summary>A read waits for the remaining healthy nodes, as long as there is memory for it.</summary>
    private bool AwaitsLateAnswers(QuorumRequest request) =>
        request.IsRead && !request.Asked.Except(request.Answered).Except(peers.Suspected).IsEmpty
        && _requests.Count <= options.MaxWaiting && _heldBytes <= MaxHeldBytes / 2;

    private void End(QuorumRequest request)
    {
        var hasTimedOut = request.State == RequestState.Waiting;
        request.MoveTo(RequestState.Ended);
        _requests.Remove(request.Number);
        _heldBytes -= request.HeldBytes;
        if (hasTimedOut)
        {
            abandon(request);
        }
        else if (request.IsRead)
        {
            RepairStaleOwners(request);
        }
    }

    private void RepairStaleOwners(QuorumRequest read)
    {
        foreach (var owner in placement.Owners(read.Partition).Intersect(read.Answered).Except(read.UpToDate))
        {
            if (_repairBytes < MaxRepairBytes && _repairs.Add((read.Key, owner)))
            {
                var repair = new Entry(null, read.Key, null, read.Versions);
                (RepairCount, _repairBytes) = (RepairCount + 1, _repairBytes + repair.Size);
                _stores.Add(context.Members[owner], repair);
            }
        }
    }
}
