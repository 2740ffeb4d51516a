using Paxi.Actors.Quorums;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Dynamo;

/// <content>
/// Sloppy quorums and read repair (Dynamo, sections 4.5, 4.6 and 5). These are no rounds of the kernel: the requests
/// of one batch go to different replicas, and each ends by itself.
/// </content>
internal sealed partial class DynamoActor
{
    /// <summary>Of versions in open requests. Beyond it no request is taken, and no read begins to gather.</summary>
    private const long MaxHeldBytes = 128 << 20;

    /// <summary>Of read repairs in a tick, one for each key and owner; the trees bring the rest.</summary>
    private const long MaxRepairBytes = 4 << 20;

    private readonly HashSet<(ObjectKey Key, int Owner)> _repairs = [];
    private readonly Dictionary<long, Request> _requests = [];
    private readonly Outbox _stores;
    private readonly Outbox _fetches;
    private long _lastRequest;
    private long _heldBytes;
    private long _repaired;
    private long _repairBytes;

    private bool IsFull => _heldBytes > MaxHeldBytes;

    private void BeginRead(Request request)
    {
        request.Versions = _table.Durable(request.Key);
        request.Known = request.Versions.Digest;
        request.Current = request.Answered = _placement.Self < 0 ? VoteSet.Empty : VoteSet.Empty.With(_placement.Self);
        Begin(request);
    }

    private void Begin(Request request)
    {
        request.Since = request.SentAt = Now;
        _requests.Add(request.Number, request);
        Ask(request, again: false);
    }

    /// <summary>
    /// Owners are asked even when suspected. A write wants N copies; a read takes stand-ins, which know little, only
    /// where too few owners answer.
    /// </summary>
    private void Ask(Request request, bool again)
    {
        var (before, wanted) = (request.Asked, request.IsRead ? request.Needed : _options.N);
        var (old, @new) = (_placement.Old(request.Partition), _placement.New(request.Partition));

        // A stand-in without room answers pings, and nothing else.
        var passedOver = request.IsRead || Now - request.Since < 3 * _options.SuspectAfter
            ? _peers.Suspected
            : _peers.Suspected.Union(before.Except(request.Answered).Except(_placement.Owners(request.Partition)));
        request.AskedOld = request.AskedOld.Union(old.Owners).Union(old.First(wanted, passedOver));
        request.AskedNew = request.AskedNew.Union(@new.Owners).Union(@new.First(wanted, passedOver));
        var (outbox, entry) = request.IsRead
            ? (_fetches, new Entry(request.Number, request.Key, request.Known, null))
            : (_stores, new Entry(request.Number, request.Key, null, request.Versions));
        foreach (var member in request.Asked.Except(request.Answered).Except(again ? VoteSet.Empty : before))
        {
            _peers.Expect(member);
            outbox.Add(_context.Members[member], entry);
        }

        GoOn(request);
    }

    private void OnStored(Stored stored, int member)
    {
        foreach (var number in stored.Requests)
        {
            if (_requests.TryGetValue(number, out var request) && !request.IsRead)
            {
                request.Answered = request.Answered.With(member);
                GoOn(request);
            }
        }
    }

    private void OnFetched(Fetched fetched, int member)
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
                request.Current = VoteSet.Empty;
            }

            if ((entry.Versions?.Digest ?? request.Known) == request.Versions.Digest)
            {
                request.Current = request.Current.With(member);
            }

            request.Answered = request.Answered.With(member);
            GoOn(request);
        }
    }

    private void Hold(Request request, Versions versions)
    {
        _heldBytes += versions.Size - request.HeldBytes;
        (request.Versions, request.HeldBytes) = (versions, versions.Size);
    }

    private void GoOn(Request request)
    {
        if (!request.IsServed
            && _placement.Old(request.Partition).AreEnough(request.Answered.Intersect(request.AskedOld), request.Needed)
            && _placement.New(request.Partition).AreEnough(request.Answered.Intersect(request.AskedNew), request.Needed))
        {
            request.IsServed = true;
            Serve(request);
        }

        // A read that is answered stays for the stragglers, while there is room.
        var stays = request.IsRead && !request.Asked.Except(request.Answered).Except(_peers.Suspected).IsEmpty
            && _requests.Count <= _options.MaxWaiting && _heldBytes <= MaxHeldBytes / 2;
        if (request.IsServed && !stays)
        {
            End(request);
        }
    }

    private void End(Request request)
    {
        _requests.Remove(request.Number);
        _heldBytes -= request.HeldBytes;
        if (!request.IsServed)
        {
            // No answer: some may have stored it, and its client will say that it does not know.
            _desk.Drop(request.Client);
        }
        else if (request.IsRead)
        {
            foreach (var owner in _placement.Owners(request.Partition).Intersect(request.Answered).Except(request.Current))
            {
                var repair = new Entry(null, request.Key, null, request.Versions);
                if (_repairBytes < MaxRepairBytes && _repairs.Add((request.Key, owner)))
                {
                    (_repaired, _repairBytes) = (_repaired + 1, _repairBytes + repair.Size);
                    _stores.Add(_context.Members[owner], repair);
                }
            }
        }
    }

    private void RepeatRequests()
    {
        var now = Now;
        _repairs.Clear();
        _repairBytes = 0;
        foreach (var request in _requests.Values.OrderBy(static request => request.Number).ToArray())
        {
            if (now - _context.Saturation.TimeoutStart(request.Since)
                >= (request.IsServed ? _options.SuspectAfter : DynamoOptions.Patience))
            {
                End(request);
            }
            else if (!request.IsServed)
            {
                // Ever more rarely: what is merely slow gets slower by repeats.
                var again = now - request.SentAt >= _options.RetransmitInterval + ((request.SentAt - request.Since) / 4)
                    && !_context.Saturation.MayBeQueued(request.SentAt, now);
                request.SentAt = again ? now : request.SentAt;
                Ask(request, again);
            }
        }
    }

    /// <summary>A read or a write that this replica coordinates.</summary>
    /// <param name="Command">As the state machine takes it.</param>
    /// <param name="Needed">Answers, on each ring.</param>
    private sealed record Request(
        long Number, ClientRequest Client, ReadOnlyMemory<byte> Command, ObjectKey Key, bool IsRead, int Needed)
    {
        public int Partition { get; } = Ring.PartitionOf(Key);

        public bool WantsSiblings { get; init; }

        /// <summary>What is to be stored, or what was found so far.</summary>
        public Versions Versions { get; set; } = Versions.None;

        /// <summary>0 while the versions are those of the table.</summary>
        public int HeldBytes { get; set; }

        /// <summary>Of what was here when the read began.</summary>
        public Digest Known { get; set; }

        public VoteSet AskedOld { get; set; }

        public VoteSet AskedNew { get; set; }

        public VoteSet Asked => AskedOld.Union(AskedNew);

        public VoteSet Answered { get; set; }

        /// <summary>Who has all that the read has found.</summary>
        public VoteSet Current { get; set; }

        public bool IsServed { get; set; }

        public TimeSpan Since { get; set; }

        public TimeSpan SentAt { get; set; }
    }
}
