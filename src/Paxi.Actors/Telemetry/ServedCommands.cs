using System.Diagnostics;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Telemetry;

/// <summary>
/// The commands that a gateway has taken and not answered, as far as somebody listens to <see cref="ReplicaTelemetry"/>.
/// While nobody does, it holds nothing and looks into no block. It decides nothing, so it may read the machine's clock.
/// </summary>
internal sealed class ServedCommands(ReplicaId self)
{
    /// <summary>Further commands go unobserved.</summary>
    private const int MaxCommands = 1 << 16;

    /// <summary>A command without an answer ends when the next one comes after this time: its client has gone elsewhere.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);

    private readonly string _self = self.ToString();
    private readonly Dictionary<ulong, Dictionary<long, Served>> _sessions = [];
    private int _count;
    private long _sweptAt = Stopwatch.GetTimestamp();

    /// <summary>Those commands are about to come.</summary>
    public void Expect(CommandTraces traces)
    {
        if (!ReplicaTelemetry.Source.HasListeners())
        {
            return;
        }

        Sweep();
        foreach (var trace in traces.Commands)
        {
            if (Add(traces.Session, trace.Sequence) is { Method: null } served)
            {
                served.Parent = new ActivityContext(trace.Trace, trace.Parent, ActivityTraceFlags.Recorded, isRemote: true);
            }
        }
    }

    /// <summary>A well-formed batch has come. Of a command that comes twice, the first time counts.</summary>
    public void RecordArrival(Batch batch, ReadMode mode)
    {
        var isMeasured = ReplicaTelemetry.Duration.Enabled;
        if (_count == 0 && !isMeasured)
        {
            return;
        }

        Sweep();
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

    /// <summary>What is to go ahead of a batch that is passed on, so that the next replica's spans stand below these.</summary>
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

    /// <summary>An answer leaves.</summary>
    public void Answer(IClientReply reply)
    {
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
            // Of a peer; the client is the one to complain.
        }
    }

    /// <summary>The commands of a well-formed block were not taken.</summary>
    public void Refuse(Batch block, RefusalReason reason)
    {
        for (var reader = new BatchReader(block); _count > 0 && reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                End(reader.Session, reader.Sequence, reason == RefusalReason.NoLeader ? "no_leader" : "refused");
            }
        }
    }

    /// <summary>The gateway stops.</summary>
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
            // Starting and stopping a span changes the current one, which belongs to whoever lends the roles this thread.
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

    private void Sweep()
    {
        if (Stopwatch.GetElapsedTime(_sweptAt) >= s_patience)
        {
            EndBefore(_sweptAt, "unanswered");
            _sweptAt = Stopwatch.GetTimestamp();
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

        /// <summary>Null while only its trace has come.</summary>
        public string? Method { get; set; }

        public ActivityContext Parent { get; set; }

        public Activity? Span { get; set; }
    }
}
