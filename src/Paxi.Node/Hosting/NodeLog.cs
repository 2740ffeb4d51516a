using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Wire;
using Paxi.Node.Rest;

namespace Paxi.Node.Hosting;

/// <summary>
/// What Akka and Kestrel log, as one line each on the node's console. A peer that is down makes Akka.Remote complain several times a second for as long as it
/// is down: that becomes one line, once the peer has been away for a while, and one more each hour. So it is with all lines that repeat. What
/// Akka's own words for an overload tell only its developers is said in ours.
/// </summary>
internal sealed partial class NodeLog(NodeConsole output, string node, IReadOnlyDictionary<string, string> peers) : ILoggerProvider
{
    private const int MaxRemembered = 256;

    /// <summary>An actor system's address. It ends with its port, not at a bracket, which may be that of an IPv6 host.</summary>
    private const string Address = @"(akka(?:\.ssl)?\.tcp://[^\s/]+:\d+)";

    private const string Ipv6Host = @"\[[0-9a-fA-F]*:[0-9a-fA-F:.]+(?:%\w+)?\]";

    /// <summary>Peers of a node that starts, or was just restarted, are often a little late.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>A peer that nobody has complained of for so long had come back.</summary>
    private static readonly TimeSpan Forget = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan Repeat = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Complaint> _complaints = new(StringComparer.Ordinal);

    /// <summary>Whether what Akka and the roles log as information is shown.</summary>
    public bool HasDetails => output.Level <= LogLevel.Debug;

    public ILogger CreateLogger(string categoryName) => new Logger(this);

    public void Write(Akka.Event.LogEvent logged)
    {
        var level = logged switch
        {
            Akka.Event.Error => LogLevel.Error,
            Akka.Event.Warning => LogLevel.Warning,
            _ => LogLevel.Information,
        };
        new Logger(this).Log(level, default, logged.Message, logged.Cause, static (message, _) => $"{message}");
    }

    public void Dispose()
    {
    }

    private void Write(LogLevel level, string text, Exception? fault)
    {
        var line = Heading().Replace(text.ReplaceLineEndings(" ").Trim(), "");
        // Each line gets the id in front; a reason that also serves /health has it already.
        line = line.StartsWith($"{node} ", StringComparison.Ordinal) ? line[(node.Length + 1)..] : line;
        if (level < LogLevel.Warning)
        {
            Show(line, TimeSpan.Zero, kind: LineKind.Detail);
            return;
        }

        if (Gone().IsMatch(line) || (fault is OperationCanceledException && line.StartsWith("Hosting failed to start", StringComparison.Ordinal)))
        {
            // A client has gone, or a peer, which is told of if it stays away; or a node leaves, in good order or while those who should hear of it are away; or
            // somebody ends the program while it starts.
            return;
        }

        var isError = level >= LogLevel.Error;
        if (Garbage().Match(line) is { Success: true } garbage)
        {
            // Whoever can reach the port can send this, so it is no defect, and must not fill the console.
            NodeMetrics.GarbageReceived(node);
            Warn(
                $"{garbage.Groups["who"].Value} sent an invalid frame to the Akka.Remote port; "
                + "the connection is closed",
                TimeSpan.Zero);
            return;
        }

        if (!isError && PeerAway().Match(line) is { Success: true } away)
        {
            Show(Away(away.Groups[1].Value), Patience);
            return;
        }

        if (!isError && TryTranslate(line))
        {
            return;
        }

        // The trace of an error goes with it: it is no message to a person's mistake but the sign of a defect.
        var trace = fault is null ? "" : isError ? $": {fault}" : $": {fault.Message.ReplaceLineEndings(" ")}";
        var (label, kind) = isError ? (LogLine.ErrorLabel, LineKind.Error) : (LogLine.WarningLabel, LineKind.Warning);
        Show($"{label}{line}{trace}", TimeSpan.Zero, kind: kind);
    }

    /// <summary>What the cluster and the remoting say when somebody is slower than the load, or silent.</summary>
    private bool TryTranslate(string line)
    {
        if (line.Contains("Marking node(s) as UNREACHABLE", StringComparison.Ordinal))
        {
            foreach (Match member in Member().Matches(line))
            {
                Show(Away(member.Groups[1].Value), TimeSpan.Zero);
            }
        }
        else if (HeartbeatDelayed().Match(line) is { Success: true } delayed)
        {
            Warn(
                $"the node got no processor time for {delayed.Groups[1].Value} ms; its machine is overloaded, "
                + "or the process was paused",
                TimeSpan.Zero, "delayed");
        }
        else if (HeartbeatLate().Match(line) is { Success: true } late)
        {
            Warn(
                $"heartbeats from {Name(late.Groups[1].Value)} are late; that node, "
                + "this node or the network is overloaded",
                TimeSpan.Zero);
        }
        else if (line.StartsWith("Couldn't join seed nodes", StringComparison.Ordinal))
        {
            Warn("cannot join Akka.Cluster yet; this replica serves without it", Patience);
        }
        else if (Buffered().Match(line) is { Success: true } buffered)
        {
            var peer = Name(buffered.Groups[2].Value);
            Warn(
                $"{buffered.Groups[1].Value} messages are queued for {peer}; that node or the network cannot "
                + "keep up with the load",
                TimeSpan.Zero, $"buffered {peer}");
        }
        else
        {
            return false;
        }

        return true;
    }

    private string Away(string address) => $"{Name(address)} cannot be reached; retrying";

    private string Name(string address) => peers.TryGetValue(address, out var id) ? $"replica {id} at {address}" : address;

    private void Warn(string line, TimeSpan after, string? key = null) => Show(LogLine.WarningLabel + line, after, key);

    /// <param name="line">What is shown.</param>
    /// <param name="after">Only when it has been said for so long.</param>
    /// <param name="key">What makes it a repetition, where the line has numbers that differ; null for the line itself.</param>
    /// <param name="kind">What it is.</param>
    private void Show(string line, TimeSpan after, string? key = null, LineKind kind = LineKind.Warning)
    {
        var now = Environment.TickCount64;
        lock (_lock)
        {
            if (!_complaints.TryGetValue(key ?? line, out var complaint) || now - complaint.Last > Forget.TotalMilliseconds)
            {
                if (_complaints.Count >= MaxRemembered)
                {
                    _complaints.Clear();
                }

                _complaints[key ?? line] = complaint = new Complaint { First = now };
            }

            complaint.Last = now;
            if (now - complaint.First < after.TotalMilliseconds || (complaint.Shown is { } shown && now - shown < Repeat.TotalMilliseconds))
            {
                return;
            }

            complaint.Shown = now;
        }

        output.Write(LogLine.Now(kind, $"{node} {line}"));
    }

    /// <summary>Level, time, thread and source in brackets before Akka's own text.</summary>
    [GeneratedRegex($@"^(?:\[(?>{Ipv6Host}|[^\]])*\])+ ?")]
    private static partial Regex Heading();

    [GeneratedRegex("^Disassociated|^Socket read operation aborted|Marking exiting node|^Coordinated shutdown phase .* timed out")]
    private static partial Regex Gone();

    [GeneratedRegex($@"Member\(address = {Address}")]
    private static partial Regex Member();

    [GeneratedRegex(@"Scheduled sending of heartbeat was delayed\. Previous heartbeat was sent \[(\d+)(?:[.,]\d+)?\] ms ago")]
    private static partial Regex HeartbeatDelayed();

    [GeneratedRegex($@"heartbeat interval is growing too large for address \[?{Address}")]
    private static partial Regex HeartbeatLate();

    [GeneratedRegex($@"\[(\d+)\] buffered messages in EndpointWriter for \[?{Address}")]
    private static partial Regex Buffered();

    [GeneratedRegex($@"(?:associate with unreachable remote address|Association (?:with|to)(?: remote system)?|No response from remote(?: for outbound association)?).*?{Address}")]
    private static partial Regex PeerAway();

    /// <summary>In our transport's words, and in those of Akka's own.</summary>
    [GeneratedRegex($@"^(?:refused what (?<who>\S+) sent to the port|Error caught channel \[.*->(?<who>{Ipv6Host}|[^\s\[]+?):\d+\].*DotNetty\.Codecs\.\w*Exception)", RegexOptions.Singleline)]
    private static partial Regex Garbage();

    private sealed class Complaint
    {
        public long First { get; init; }

        public long Last { get; set; }

        public long? Shown { get; set; }
    }

    private sealed class Logger(NodeLog log) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) =>
            logLevel is >= LogLevel.Warning and < LogLevel.None || (logLevel == LogLevel.Information && log.HasDetails);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            // Akka.Remote complains about each message that our serializers refuse; they have logged its kind once and count the rest.
            if (IsEnabled(logLevel) && exception is not WireFormatException)
            {
                log.Write(logLevel, formatter(state, exception), exception);
            }
        }
    }
}
