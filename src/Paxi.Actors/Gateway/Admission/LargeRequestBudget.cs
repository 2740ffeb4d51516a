using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Bounds the large requests that a gateway has admitted and not answered. Every replica holds several copies of them,
/// and small requests wait behind them in the links and the journal.
/// </summary>
/// <remarks>
/// A client resends a refused request within milliseconds, so immediate refusals would keep the replica busy with
/// receiving. A request without room is therefore discarded, and only its sequence numbers wait in a queue. Its client
/// gets a <see cref="ProgressNotice"/> at each tick. When there is room, it gets the refusal, and the room is reserved
/// for its retry. If a request cannot stay in the queue, its client gets a <see cref="DropNotice"/>.
/// </remarks>
/// <param name="send">Sends a notice or a refusal to a client.</param>
internal sealed class LargeRequestBudget(long heapBytes, ITimeProvider clock, Action<IActorRef, IClientReply> send)
{
    public const int MaxWaiting = 4096;

    /// <summary>The budget is the heap divided by this number. Retries and first requests come on top.</summary>
    private const int HeapShare = 192;

    /// <summary>More would not fit into the queue of a link to a peer.</summary>
    private const int MaxBudgetBytes = 16 << 20;

    /// <summary>A request of up to this size is always admitted, so that leases and small writes continue.</summary>
    private const int UncountedBytes = 16 << 10;

    public static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>An admitted request stops counting after this time, because its answer may be lost.</summary>
    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long room is reserved for a retry. The client may have given up.</summary>
    public static readonly TimeSpan RetryTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>The default timeout of a client.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    private readonly long _maxBytes = Math.Min(heapBytes / HeapShare, MaxBudgetBytes);
    private readonly List<Entry> _admitted = [];
    private readonly List<Entry> _reserved = [];
    private readonly List<Entry> _waiting = [];

    /// <summary>
    /// The first requests of sessions that found the budget full. They have a second budget, so that writes which
    /// wait for an unreachable quorum do not delay other clients.
    /// </summary>
    private readonly List<Entry> _first = [];

    /// <summary>Reservations that hold no room any more. The retry of a distant client is still admitted.</summary>
    private readonly List<Entry> _overdue = [];

    /// <summary>When a large request was last answered, or else admitted as the only one.</summary>
    private TimeSpan _progressAt;

    /// <summary>Whether <see cref="OnTick"/> is needed.</summary>
    public bool HasWaiting => _waiting.Count > 0;

    private IEnumerable<Entry> Entries => _admitted.Concat(_first).Concat(_reserved).Concat(_waiting);

    /// <summary>Small commands are not counted, because the protocols limit their number.</summary>
    public static bool IsLarge(Batch block) =>
        block.Payload.Length > Math.Max(UncountedBytes, block.Count * ProgressNotice.LargeBytes);

    /// <summary>Returns false if the caller must discard the request.</summary>
    /// <param name="block">A well-formed, large block.</param>
    public bool TryAdmit(Batch block, long request, IActorRef client)
    {
        var now = clock.MonotonicClock;
        var entry = Entry.Of(block, request, client, now);
        _waiting.RemoveAll(other => entry.IsCopyOf(other) || entry.HasGivenUp(other));
        ExpireAndReserve();

        // Reservations do not keep an arriving request out, because their clients may be gone.
        // A session that is alone is limited only by its own window, so that a bulk load keeps its speed.
        if (_reserved.RemoveAll(entry.IsCopyOf) + _overdue.RemoveAll(entry.IsCopyOf) > 0 || HasRoom(_admitted)
            || Entries.All(other => other.Session == entry.Session))
        {
            _progressAt = _admitted.Count == 0 && !HasWaiting ? now : _progressAt;
            _admitted.Add(entry);
            return true;
        }

        if (HasRoom(_first) && Entries.All(other => other.Session != entry.Session))
        {
            _first.Add(entry);
            return true;
        }

        if (_waiting.Count < MaxWaiting)
        {
            _waiting.Add(entry);
        }
        else
        {
            ReportDropped(entry);
        }

        return false;
    }

    /// <summary>Stops counting the requests that are refused, or whose first command is answered.</summary>
    public void Release(IClientReply reply)
    {
        if (_admitted.Count + _first.Count > 0 && RemoveEnded(_admitted, reply) + RemoveEnded(_first, reply) > 0)
        {
            _progressAt = reply is ClientReplies ? clock.MonotonicClock : _progressAt;
            RemoveEnded(_waiting, reply);
            ExpireAndReserve();
        }
    }

    public void OnTick()
    {
        ExpireAndReserve();

        // A replica that answers nothing may be cut off, so it must not keep its clients from trying another.
        if (clock.MonotonicClock - _progressAt >= AnswerTimeout)
        {
            return;
        }

        foreach (var session in _waiting.Concat(_admitted).Concat(_first).GroupBy(static entry => entry.Session))
        {
            var sequences = session.SelectMany(static entry => entry.Sequences);
            send(session.First().Client, ProgressNotice.Create(session.Key, sequences));
        }
    }

    private static int RemoveEnded(List<Entry> entries, IClientReply reply) =>
        entries.RemoveAll(entry => entry.Session == reply.Session && entry.IsEndedBy(reply));

    private bool HasRoom(IEnumerable<Entry> entries) => entries.Sum(static entry => entry.Bytes) < _maxBytes;

    /// <summary>Removes the expired entries, and reserves the free room for the oldest waiting requests.</summary>
    private void ExpireAndReserve()
    {
        var now = clock.MonotonicClock;
        _admitted.RemoveAll(entry => now - entry.Since >= AnswerTimeout);
        _first.RemoveAll(entry => now - entry.Since >= AnswerTimeout);
        _overdue.RemoveAll(entry => now - entry.Since >= MaxWait);
        foreach (var unused in _reserved.FindAll(entry => now - entry.Since >= RetryTimeout))
        {
            _reserved.Remove(unused);
            _overdue.Add(unused);
            DropWaiting(entry => entry.Session == unused.Session);
        }

        DropWaiting(entry => now - entry.Since >= MaxWait);
        while (HasWaiting && HasRoom(_admitted.Concat(_reserved)))
        {
            var next = _waiting[0];
            _waiting.RemoveAt(0);
            _reserved.Add(next with { Since = now });
            send(next.Client, new ClientRefusal(next.Session, next.Request, RefusalReason.Overloaded, null));
        }
    }

    private void DropWaiting(Predicate<Entry> match)
    {
        _waiting.FindAll(match).ForEach(ReportDropped);
        _waiting.RemoveAll(match);
    }

    private void ReportDropped(Entry entry) =>
        send(entry.Client, new DropNotice(entry.Session, NeedsPause: true, [.. entry.Sequences]).ToReplies());

    private sealed record Entry(
        IActorRef Client, ulong Session, long Request, long Lowest, long[] Sequences, long Bytes, TimeSpan Since)
    {
        public static Entry Of(Batch block, long request, IActorRef client, TimeSpan now)
        {
            var sequences = new long[block.Count];
            var reader = new BatchReader(block);
            reader.NextBlock();
            for (var index = 0; reader.NextCommand(); index++)
            {
                sequences[index] = reader.Sequence;
            }

            return new(client, reader.Session, request, reader.Lowest, sequences, block.Payload.Length, now);
        }

        /// <summary>A client may join the commands of several requests in one retry.</summary>
        public bool IsCopyOf(Entry other) => other.Session == Session && Sequences.Contains(other.Sequences[0]);

        public bool HasGivenUp(Entry other) => other.Session == Session && other.Sequences[^1] < Lowest;

        public bool IsEndedBy(IClientReply reply)
        {
            if (reply is not ClientReplies replies)
            {
                return reply is not ClientRefusal refusal || refusal.Request == Request;
            }

            try
            {
                for (var reader = new ResultReader(replies); replies.Count > 0 && reader.Next();)
                {
                    if (reader.Sequence == Sequences[0])
                    {
                        return true;
                    }
                }
            }
            catch (WireFormatException)
            {
                // The reply came from a faulty peer. The request expires instead.
            }

            return false;
        }
    }
}
