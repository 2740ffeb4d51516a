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

    private static readonly TimeSpan s_sampleInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>How long to wait for the next query, or for a reply whose client may have gone elsewhere.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(10);

    private readonly TimeSpan _since = time.HighResMonotonicClock;
    private readonly List<(ulong Session, long Sequence, TimeSpan Since)> _pendingSamples = [];
    private readonly Queue<TimeSpan> _latencies = new();
    private TimeSpan _lastReportAt;
    private TimeSpan _nextSampleAt;
    private long _answered;
    private long _failed;
    private long _refused;
    private long _timed;

    public ClientTraffic Report()
    {
        _lastReportAt = time.HighResMonotonicClock;
        _pendingSamples.RemoveAll(open => _lastReportAt - open.Since > s_timeout);
        return new ClientTraffic(_since, _answered, _refused, _timed, [.. _latencies]) { Failed = _failed };
    }

    /// <summary>Samples the first command of a client's well-formed block, if a sample is due.</summary>
    /// <returns>False if no report was requested recently, so that sampling can stop.</returns>
    public bool TrySample(Batch block)
    {
        var now = time.HighResMonotonicClock;
        var reader = new BatchReader(block);
        if (now >= _nextSampleAt && reader.NextBlock() && reader.NextCommand() && !reader.Body.IsEmpty)
        {
            _nextSampleAt = now + s_sampleInterval;
            if (_pendingSamples.Count == MaxSamples)
            {
                // The oldest samples are kept, because they show how long an outage lasted.
                _pendingSamples.RemoveAt(MaxSamples / 2);
            }

            _pendingSamples.Add((reader.Session, reader.Sequence, now));
        }

        return now - _lastReportAt <= s_timeout;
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
        foreach (var open in _pendingSamples)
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
                    CompleteSample(replies.Session, reader.Sequence, hasFailed);
                }
            }
        }
        catch (Wire.WireFormatException)
        {
            // A peer has sent a malformed reply. The client reports that.
        }
    }

    /// <summary>Excludes two faults that only tell a client to use per-key commands or enable revisions.</summary>
    private static bool IsFailure(CommandStatus status, ReadOnlySpan<byte> body) =>
        status is CommandStatus.Refused or CommandStatus.Disputed
        || (status == CommandStatus.Invalid
            && StoreRefusals.Read(Encoding.UTF8.GetString(body), out _)?.Fault
                is not (StoreFault.NoOrder or StoreFault.NotBegun));

    /// <summary>Completes a sample. A command that arrived twice is timed from its first arrival.</summary>
    private void CompleteSample(ulong session, long sequence, bool hasFailed)
    {
        var first = _pendingSamples.FindIndex(IsThisCommand);
        if (first < 0 || hasFailed)
        {
            // Failures are fast, so timing them would make an outage look like an improvement.
            _pendingSamples.RemoveAll(IsThisCommand);
            return;
        }

        if (_latencies.Count == MaxSamples)
        {
            _latencies.Dequeue();
        }

        _latencies.Enqueue(time.HighResMonotonicClock - _pendingSamples[first].Since);
        _timed++;
        _pendingSamples.RemoveAll(IsThisCommand);

        bool IsThisCommand((ulong Session, long Sequence, TimeSpan Since) open) =>
            open.Session == session && open.Sequence == sequence;
    }
}
