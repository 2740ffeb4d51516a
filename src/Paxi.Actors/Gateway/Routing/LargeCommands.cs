using System.Runtime.InteropServices;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Keeps the retries of large commands from overloading a slow link. It tracks the large commands that a gateway has
/// proposed or forwarded, and that have no reply yet. While they wait for a saturated link, their clients get a
/// <see cref="ProgressNotice"/> and their retries are discarded. To a client, a discarded retry is a lost message.
/// Forgetting a command only costs bandwidth.
/// </summary>
internal sealed class LargeCommands(LinkSaturation saturation, ITimeProvider clock)
{
    private const int MaxCommands = 65_536;

    private static readonly TimeSpan NoticeInterval = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<ulong, Dictionary<long, Entry>> _sessions = [];
    private int _count;
    private TimeSpan _lastLargeAt;
    private TimeSpan _nextNotices;

    /// <param name="batch">Well-formed blocks.</param>
    /// <param name="to">The replica that they are forwarded to, or null if this one proposes them.</param>
    public void Add(Batch batch, ReplicaId? to)
    {
        var isLarge = batch.Payload.Length >= ProgressNotice.LargeBytes;
        if (!isLarge && _count == 0)
        {
            return;
        }

        var now = clock.MonotonicClock;
        if (_count >= MaxCommands || now - _lastLargeAt > LinkSaturation.MaxPostponement)
        {
            Clear();
        }

        _lastLargeAt = isLarge ? now : _lastLargeAt;

        // Many small commands can saturate a link too, but tracking them all the time would cost throughput.
        var minBytes = isLarge && saturation.MayBeQueued(now, now, to) ? 0 : ProgressNotice.LargeBytes;
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            var known = _sessions.GetValueOrDefault(reader.Session);
            while (reader.NextCommand())
            {
                if (reader.Body.Length >= minBytes || known?.ContainsKey(reader.Sequence) == true)
                {
                    var commands = CollectionsMarshal.GetValueRefOrAddDefault(_sessions, reader.Session, out _) ??= [];
                    ref var entry =
                        ref CollectionsMarshal.GetValueRefOrAddDefault(commands, reader.Sequence, out var exists);
                    entry = new Entry(to, (batch as IncomingBatch)?.Request ?? entry.Request, now, now);
                    _count += exists ? 0 : 1;
                }
            }
        }
    }

    /// <summary>Removes the commands whose earlier copy waits for a saturated link. It may return a no-op.</summary>
    /// <param name="batch">Well-formed blocks.</param>
    /// <param name="isFromPeer">If so, a command that was forwarded from here is coming back, and is no retry.</param>
    public Batch WithoutRetries(Batch batch, bool isFromPeer)
    {
        if (_count == 0 || clock.MonotonicClock is var now && now - _nextNotices >= LinkSaturation.DrainTime)
        {
            return batch;
        }

        var blocks = new List<(ulong Session, long Lowest, List<(long, ReadOnlyMemory<byte>)> Commands)>();
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            blocks.Add((reader.Session, reader.Lowest, []));
            var known = _sessions.GetValueOrDefault(reader.Session);
            while (reader.NextCommand())
            {
                var isRetry = known is not null && known.TryGetValue(reader.Sequence, out var entry)
                    && StillWaits(entry, isFromPeer, now);
                if (!isRetry)
                {
                    blocks[^1].Commands.Add((reader.Sequence, reader.Body));
                }
            }
        }

        blocks.RemoveAll(static block => block.Commands.Count == 0);
        if (blocks.Sum(static block => block.Commands.Count) == batch.Count)
        {
            return batch;
        }

        return blocks.Count == 0
            ? Batch.NoOp
            : batch.Part(BatchWriter.Join(
                blocks.ConvertAll(static block => BatchWriter.Block(block.Session, block.Lowest, block.Commands))));
    }

    /// <summary>The notices that are due. Call it whenever a link is reported as saturated.</summary>
    public List<ClientReplies> TakeNotices()
    {
        var (now, notices) = (clock.MonotonicClock, new List<ClientReplies>());
        if (now < _nextNotices)
        {
            return notices;
        }

        _nextNotices = now + NoticeInterval;
        foreach (var (session, commands) in _sessions)
        {
            var waiting = new List<long>();
            foreach (var (sequence, entry) in commands)
            {
                if (now - entry.QueuedAt > 2 * LinkSaturation.DrainTime)
                {
                    // The link has drained in between, so the command was lost or answered through another replica.
                    Remove(session, commands, sequence);
                }
                else if (saturation.TimeoutStart(entry.SentAt, entry.To) is var queuedAt && queuedAt > entry.QueuedAt)
                {
                    CollectionsMarshal.GetValueRefOrNullRef(commands, sequence) = entry with { QueuedAt = queuedAt };
                    waiting.Add(sequence);
                }
            }

            if (waiting.Count > 0)
            {
                notices.Add(ProgressNotice.Create(session, waiting));
            }
        }

        return notices;
    }

    /// <summary>The sequence numbers of a session's commands that wait for another replica.</summary>
    public List<long> ForwardedTo(ReplicaId replica, ulong session) => _sessions.TryGetValue(session, out var commands)
        ? [.. commands.Where(pair => pair.Value.To == replica).Select(static pair => pair.Key)]
        : [];

    /// <summary>Forgets the commands that a reply answers, refuses or interrupts.</summary>
    public void Release(IClientReply reply)
    {
        if (reply is not ClientReplies replies)
        {
            Release(reply.Session, (reply as ClientRefusal)?.Request);
        }
        else if (_count > 0 && _sessions.TryGetValue(reply.Session, out var commands))
        {
            try
            {
                for (var reader = new ResultReader(replies); reader.Next();)
                {
                    Remove(reply.Session, commands, reader.Sequence);
                }
            }
            catch (WireFormatException)
            {
                Release(reply.Session, request: null);
            }
        }
    }

    public void Release(DropNotice dropped)
    {
        if (_sessions.TryGetValue(dropped.Session, out var commands))
        {
            dropped.Sequences.ForEach(sequence => Remove(dropped.Session, commands, sequence));
        }
    }

    /// <summary>Forgets the commands of a request, or with null those of the whole session.</summary>
    public void Release(ulong session, long? request)
    {
        if (_sessions.TryGetValue(session, out var commands))
        {
            foreach (var (sequence, _) in commands.Where(pair => request is null || pair.Value.Request == request))
            {
                Remove(session, commands, sequence);
            }
        }
    }

    public void Clear()
    {
        _sessions.Clear();
        _count = 0;
    }

    private bool StillWaits(Entry earlier, bool isFromPeer, TimeSpan now)
    {
        var hasComeBack = isFromPeer && earlier.To is not null;
        return !hasComeBack && saturation.MayBeQueued(earlier.SentAt, now, earlier.To);
    }

    private void Remove(ulong session, Dictionary<long, Entry> commands, long sequence)
    {
        _count -= commands.Remove(sequence) ? 1 : 0;
        if (commands.Count == 0)
        {
            _sessions.Remove(session);
        }
    }

    /// <param name="QueuedAt">When the command was last known to wait for its link.</param>
    private readonly record struct Entry(ReplicaId? To, long Request, TimeSpan SentAt, TimeSpan QueuedAt);
}
