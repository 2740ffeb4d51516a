using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Node.Monitoring;

namespace Paxi.Node.Hosting;

/// <summary>
/// Writes the logs of Akka and Kestrel to the node's console, one line per event. A line that keeps repeating is shown
/// once an hour. Akka.Remote reports an unreachable peer several times a second, which is first shown after a short
/// delay. Akka's messages about overload are reworded for operators.
/// </summary>
internal sealed partial class NodeLog(NodeConsole output, string node, IReadOnlyDictionary<string, string> peers) : ILoggerProvider
{
    private const int MaxRemembered = 256;

    /// <summary>Matches an actor system's address up to its port. A bracket may be part of an IPv6 host.</summary>
    private const string Address = @"(akka(?:\.ssl)?\.tcp://[^\s/]+:\d+)";

    private const string Ipv6Host = @"\[[0-9a-fA-F]*:[0-9a-fA-F:.]+(?:%\w+)?\]";

    /// <summary>The delay before an unreachable peer is reported, because peers often start a little later.</summary>
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(5);

    /// <summary>A problem that is not logged again for this long counts as resolved.</summary>
    private static readonly TimeSpan ResolvedAfter = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RepeatInterval = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, RepeatedWarning> _recentLines = new(StringComparer.Ordinal);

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
        // Show adds the replica ID, but a message that /health also uses already starts with it.
        line = line.StartsWith($"{node} ", StringComparison.Ordinal) ? line[(node.Length + 1)..] : line;
        if (level < LogLevel.Warning)
        {
            Show(line, TimeSpan.Zero, kind: LineKind.Detail);
            return;
        }

        if (NormalDisconnect().IsMatch(line)
            || (fault is OperationCanceledException
                && line.StartsWith("Hosting failed to start", StringComparison.Ordinal)))
        {
            // These events are normal: a client or peer disconnects, a node leaves, or startup is interrupted. A peer
            // that stays unreachable is reported separately.
            return;
        }

        var isError = level >= LogLevel.Error;
        if (InvalidFrame().Match(line) is { Success: true } invalidFrame)
        {
            // Anyone who can reach the port can cause this, so it is not a bug, and must not flood the console.
            NodeMetrics.GarbageReceived(node);
            Warn(
                $"{invalidFrame.Groups["who"].Value} sent an invalid frame to the Akka.Remote port; "
                + "the connection is closed",
                TimeSpan.Zero);
            return;
        }

        if (!isError && PeerUnreachable().Match(line) is { Success: true } unreachable)
        {
            Show(UnreachableMessage(unreachable.Groups[1].Value), WarningDelay);
            return;
        }

        if (!isError && TryTranslate(line))
        {
            return;
        }

        // An error includes its stack trace, because it indicates a bug rather than a user's mistake.
        var trace = fault is null ? "" : isError ? $": {fault}" : $": {fault.Message.ReplaceLineEndings(" ")}";
        var (label, kind) = isError ? (LogLine.ErrorLabel, LineKind.Error) : (LogLine.WarningLabel, LineKind.Warning);
        Show($"{label}{line}{trace}", TimeSpan.Zero, kind: kind);
    }

    /// <summary>Rewords the warnings of Akka.Cluster and Akka.Remote about overloaded or unreachable nodes.</summary>
    private bool TryTranslate(string line)
    {
        if (line.Contains("Marking node(s) as UNREACHABLE", StringComparison.Ordinal))
        {
            foreach (Match member in Member().Matches(line))
            {
                Show(UnreachableMessage(member.Groups[1].Value), TimeSpan.Zero);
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
                $"heartbeats from {DescribePeer(late.Groups[1].Value)} are late; that node, "
                + "this node or the network is overloaded",
                TimeSpan.Zero);
        }
        else if (line.StartsWith("Couldn't join seed nodes", StringComparison.Ordinal))
        {
            Warn("cannot join Akka.Cluster yet; this replica serves without it", WarningDelay);
        }
        else if (Buffered().Match(line) is { Success: true } buffered)
        {
            var peer = DescribePeer(buffered.Groups[2].Value);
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

    private string UnreachableMessage(string address) => $"{DescribePeer(address)} cannot be reached; retrying";

    private string DescribePeer(string address) =>
        peers.TryGetValue(address, out var id) ? $"replica {id} at {address}" : address;

    private void Warn(string line, TimeSpan after, string? key = null) => Show(LogLine.WarningLabel + line, after, key);

    /// <param name="after">How long the line must have been repeating before it is shown.</param>
    /// <param name="key">Identifies repetitions of a line whose numbers vary; null to use the line itself.</param>
    private void Show(string line, TimeSpan after, string? key = null, LineKind kind = LineKind.Warning)
    {
        var now = Environment.TickCount64;
        lock (_lock)
        {
            if (!_recentLines.TryGetValue(key ?? line, out var repeated)
                || now - repeated.Last > ResolvedAfter.TotalMilliseconds)
            {
                if (_recentLines.Count >= MaxRemembered)
                {
                    _recentLines.Clear();
                }

                _recentLines[key ?? line] = repeated = new RepeatedWarning { First = now };
            }

            repeated.Last = now;
            if (now - repeated.First < after.TotalMilliseconds
                || (repeated.Shown is { } shown && now - shown < RepeatInterval.TotalMilliseconds))
            {
                return;
            }

            repeated.Shown = now;
        }

        output.Write(LogLine.Now(kind, $"{node} {line}"));
    }

    /// <summary>Level, time, thread and source in brackets before Akka's own text.</summary>
    [GeneratedRegex($@"^(?:\[(?>{Ipv6Host}|[^\]])*\])+ ?")]
    private static partial Regex Heading();

    [GeneratedRegex("^Disassociated|^Socket read operation aborted|Marking exiting node|^Coordinated shutdown phase .* timed out")]
    private static partial Regex NormalDisconnect();

    [GeneratedRegex($@"Member\(address = {Address}")]
    private static partial Regex Member();

    [GeneratedRegex(@"Scheduled sending of heartbeat was delayed\. Previous heartbeat was sent \[(\d+)(?:[.,]\d+)?\] ms ago")]
    private static partial Regex HeartbeatDelayed();

    [GeneratedRegex($@"heartbeat interval is growing too large for address \[?{Address}")]
    private static partial Regex HeartbeatLate();

    [GeneratedRegex($@"\[(\d+)\] buffered messages in EndpointWriter for \[?{Address}")]
    private static partial Regex Buffered();

    [GeneratedRegex($@"(?:associate with unreachable remote address|Association (?:with|to)(?: remote system)?|No response from remote(?: for outbound association)?).*?{Address}")]
    private static partial Regex PeerUnreachable();

    /// <summary>Matches the report of an invalid frame, from Paxi's transport or from Akka's.</summary>
    [GeneratedRegex(
        $@"^(?:{LogMarkers.BeforeInvalidSender} (?<who>\S+) {LogMarkers.AfterInvalidSender}"
        + $@"|Error caught channel \[.*->(?<who>{Ipv6Host}|[^\s\[]+?):\d+\].*DotNetty\.Codecs\.\w*Exception)",
        RegexOptions.Singleline)]
    private static partial Regex InvalidFrame();

    private sealed class RepeatedWarning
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
            // Akka.Remote logs each message that our serializers reject. They already log each kind once, and count it.
            if (IsEnabled(logLevel) && exception is not WireFormatException)
            {
                log.Write(logLevel, formatter(state, exception), exception);
            }
        }
    }
}
