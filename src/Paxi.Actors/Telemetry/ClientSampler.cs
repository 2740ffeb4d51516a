using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Telemetry;

/// <summary>
/// Measures a gateway's <see cref="ClientTraffic"/>. It times only a sample of the commands, to keep the overhead low.
/// Sampling does not wait for earlier samples to be answered, which would underrepresent slow commands.
/// </summary>
internal sealed class ClientSampler(ITimeProvider time)
{
    public const int MaxSamples = 128;

    private static readonly TimeSpan s_gap = TimeSpan.FromMilliseconds(10);

    /// <summary>How long to wait for the next query, or for a reply whose client may have gone elsewhere.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(10);

    private readonly TimeSpan _since = time.HighResMonotonicClock;
    private readonly List<(ulong Session, long Sequence, TimeSpan Since)> _open = [];
    private readonly Queue<TimeSpan> _latencies = new();
    private TimeSpan _askedAt;
    private TimeSpan _nextAt;
    private long _answered;
    private long _failed;
    private long _refused;
    private long _timed;

    public ClientTraffic Report()
    {
        _askedAt = time.HighResMonotonicClock;
        _open.RemoveAll(open => _askedAt - open.Since > s_timeout);
        return new ClientTraffic(_since, _answered, _refused, _timed, [.. _latencies]) { Failed = _failed };
    }

    /// <summary>Samples the first command of a client's well-formed block, if a sample is due.</summary>
    /// <returns>False if no report was requested recently, so that sampling can stop.</returns>
    public bool TrySample(Batch block)
    {
        var now = time.HighResMonotonicClock;
        var reader = new BatchReader(block);
        if (now >= _nextAt && reader.NextBlock() && reader.NextCommand() && !reader.Body.IsEmpty)
        {
            _nextAt = now + s_gap;
            if (_open.Count == MaxSamples)
            {
                // The oldest samples are kept, because they show how long an outage lasted.
                _open.RemoveAt(MaxSamples / 2);
            }

            _open.Add((reader.Session, reader.Sequence, now));
        }

        return now - _askedAt <= s_timeout;
    }

    /// <summary>Records a reply that is being sent to a client.</summary>
    public void Answer(IClientReply reply)
    {
        if (reply is not ClientReplies replies)
        {
            _refused += reply is ClientRefusal ? 1 : 0;
            return;
        }

        _answered += replies.Count;
        var (lowest, highest) = (long.MaxValue, long.MinValue);
        foreach (var open in _open)
        {
            if (open.Session == replies.Session)
            {
                (lowest, highest) = (Math.Min(lowest, open.Sequence), Math.Max(highest, open.Sequence));
            }
        }

        try
        {
            for (var reader = new ResultReader(replies); reader.Next();)
            {
                var hasFailed = IsFailure(reader.Status, reader.Body.Span);
                _failed += hasFailed ? 1 : 0;
                if (reader.Sequence >= lowest && reader.Sequence <= highest)
                {
                    End(replies.Session, reader.Sequence, hasFailed);
                }
            }
        }
        catch (Wire.WireFormatException)
        {
            // A peer has sent a malformed reply. The client reports that.
        }
    }

    /// <summary>Two faults only tell a client to use per-object commands, or to enable revisions first.</summary>
    private static bool IsFailure(CommandStatus status, ReadOnlySpan<byte> body) =>
        status is CommandStatus.Refused or CommandStatus.Disputed
        || (status == CommandStatus.Invalid
            && StoreRefusals.Read(Encoding.UTF8.GetString(body), out _)?.Fault
                is not (StoreFault.NoOrder or StoreFault.NotBegun));

    /// <summary>Completes a sample. A command that arrived twice is timed from its first arrival.</summary>
    private void End(ulong session, long sequence, bool hasFailed)
    {
        var first = _open.FindIndex(IsIt);
        if (first < 0 || hasFailed)
        {
            // Failures are fast, so timing them would make an outage look like an improvement.
            _open.RemoveAll(IsIt);
            return;
        }

        if (_latencies.Count == MaxSamples)
        {
            _latencies.Dequeue();
        }

        _latencies.Enqueue(time.HighResMonotonicClock - _open[first].Since);
        _timed++;
        _open.RemoveAll(IsIt);

        bool IsIt((ulong Session, long Sequence, TimeSpan Since) open) => open.Session == session && open.Sequence == sequence;
    }
}
