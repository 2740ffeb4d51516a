using System.Diagnostics;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Telemetry;

/// <summary>
/// Tracks a gateway's unanswered commands for <see cref="ReplicaTelemetry"/>. Without a listener, it stores and parses
/// nothing. It affects no decision, so it may read the system clock even in a simulation.
/// </summary>
/// <param name="requests">Gets the answers and refusals too; null in a simulation.</param>
internal sealed class ServedCommands(ReplicaId self, RemoteRequests? requests = null)
{
    /// <summary>Commands beyond this number are not tracked.</summary>
    private const int MaxCommands = 1 << 16;

    /// <summary>A later arrival drops commands older than this, whose clients have gone elsewhere.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);

    private readonly string _self = self.ToString();
    private readonly Dictionary<ulong, Dictionary<long, Served>> _sessions = [];
    private int _count;
    private long _expiredAt = Stopwatch.GetTimestamp();

    /// <summary>Records the trace contexts that are sent ahead of their commands.</summary>
    public void Expect(CommandTraces traces)
    {
        if (!ReplicaTelemetry.Source.HasListeners())
        {
            return;
        }

        ExpireUnanswered();
        foreach (var trace in traces.Commands)
        {
            if (Add(traces.Session, trace.Sequence) is { Method: null } served)
            {
                served.Parent = new ActivityContext(trace.Trace, trace.Parent, ActivityTraceFlags.Recorded, isRemote: true);
            }
        }
    }

    /// <summary>Starts timing a well-formed batch. A repeated command is timed from its first arrival.</summary>
    public void RecordArrival(Batch batch, ReadMode mode)
    {
        var isMeasured = ReplicaTelemetry.Duration.Enabled;
        if (_count == 0 && !isMeasured)
        {
            return;
        }

        ExpireUnanswered();
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                var served = isMeasured && !reader.Body.IsEmpty
                    ? Add(reader.Session, reader.Sequence)
                    : Find(reader.Session, reader.Sequence);
                if (served is { Method: null })
                {
                    Begin(served, mode);
                }
            }
        }
    }

    /// <summary>The trace contexts to send before a forwarded batch, as parents of the next replica's spans.</summary>
    public IReadOnlyList<CommandTraces> TracesOf(Batch batch)
    {
        if (_count == 0)
        {
            return [];
        }

        var all = new List<CommandTraces>();
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            List<CommandTrace>? traces = null;
            while (reader.NextCommand() && traces?.Count is not CommandTraces.MaxCommands)
            {
                if (Find(reader.Session, reader.Sequence)?.Span is { Recorded: true } span)
                {
                    (traces ??= []).Add(new CommandTrace(reader.Sequence, span.TraceId, span.SpanId));
                }
            }

            if (traces is not null)
            {
                all.Add(new CommandTraces(reader.Session, traces));
            }
        }

        return all;
    }

    /// <summary>Ends the spans and timings of the commands in a reply.</summary>
    public void Answer(IClientReply reply)
    {
        requests?.Answer(reply);
        if (_count == 0 || reply is not ClientReplies replies || !_sessions.ContainsKey(replies.Session))
        {
            return;
        }

        try
        {
            for (var reader = new ResultReader(replies); reader.Next();)
            {
                Find(replies.Session, reader.Sequence)?.Span?.SetTag("paxi.slot", replies.Slot)
                    .SetTag("paxi.ballot", replies.Ballot.ToString());
                End(replies.Session, reader.Sequence, error: null);
            }
        }
        catch (Wire.WireFormatException)
        {
            // A peer has sent a malformed reply. The client reports that.
        }
    }

    /// <summary>Records that the commands of a well-formed block were refused.</summary>
    public void Refuse(Batch block, RefusalReason reason)
    {
        requests?.Refuse(block);
        for (var reader = new BatchReader(block); _count > 0 && reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                End(reader.Session, reader.Sequence, reason == RefusalReason.NoLeader ? "no_leader" : "refused");
            }
        }
    }

    /// <summary>Ends all spans and timings, because the gateway is stopping.</summary>
    public void Interrupt() => EndBefore(long.MaxValue, "interrupted");

    private Served? Find(ulong session, long sequence) => _sessions.GetValueOrDefault(session)?.GetValueOrDefault(sequence);

    private Served? Add(ulong session, long sequence)
    {
        var served = Find(session, sequence);
        if (served is null && _count < MaxCommands)
        {
            if (!_sessions.TryGetValue(session, out var commands))
            {
                _sessions.Add(session, commands = []);
            }

            commands.Add(sequence, served = new Served { Since = Stopwatch.GetTimestamp() });
            _count++;
        }

        return served;
    }

    private void Begin(Served served, ReadMode mode)
    {
        served.Since = Stopwatch.GetTimestamp();
        served.Method = mode switch
        {
            ReadMode.Log => "paxi/order",
            ReadMode.Leader => "paxi/read-leader",
            ReadMode.Quorum => "paxi/read-quorum",
            _ => "paxi/read-any",
        };
        if (served.Parent != default)
        {
            // Starting a span changes Activity.Current, which belongs to the caller on whose thread the roles run.
            var current = Activity.Current;
            served.Span = ReplicaTelemetry.Source.StartActivity(served.Method, ActivityKind.Server, served.Parent, Tags(served));
            Activity.Current = current is { IsStopped: false } ? current : null;
        }
    }

    private void End(ulong session, long sequence, string? error)
    {
        if (!_sessions.TryGetValue(session, out var commands) || !commands.Remove(sequence, out var served))
        {
            return;
        }

        _count--;
        if (commands.Count == 0)
        {
            _sessions.Remove(session);
        }

        if (served.Method is null)
        {
            return;
        }

        var tags = Tags(served);
        if (error is not null)
        {
            tags.Add("error.type", error);
            served.Span?.SetTag("error.type", error).SetStatus(ActivityStatusCode.Error);
        }

        ReplicaTelemetry.Duration.Record(Stopwatch.GetElapsedTime(served.Since).TotalSeconds, tags);
        if (served.Span is { } span)
        {
            var current = Activity.Current;
            span.Stop();
            Activity.Current = current is { IsStopped: false } ? current : null;
        }
    }

    private TagList Tags(Served served) =>
        new() { { "rpc.system.name", "paxi" }, { "rpc.method", served.Method }, { "paxi.replica", _self } };

    private void ExpireUnanswered()
    {
        if (Stopwatch.GetElapsedTime(_expiredAt) >= s_timeout)
        {
            EndBefore(_expiredAt, "unanswered");
            _expiredAt = Stopwatch.GetTimestamp();
        }
    }

    private void EndBefore(long timestamp, string error)
    {
        var old = _sessions.SelectMany(session => session.Value
            .Where(command => command.Value.Since < timestamp)
            .Select(command => (Session: session.Key, Sequence: command.Key)));
        foreach (var (session, sequence) in old.ToList())
        {
            End(session, sequence, error);
        }
    }

    private sealed class Served
    {
        /// <summary>A timestamp of <see cref="Stopwatch"/>.</summary>
        public long Since { get; set; }

        /// <summary>The RPC method name; null while only the trace context has arrived.</summary>
        public string? Method { get; set; }

        public ActivityContext Parent { get; set; }

        public Activity? Span { get; set; }
    }
}
