using System.Text.RegularExpressions;
using Akka.Event;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Replicas;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Paxi.Actors.Clients;

/// <summary>
/// Keeps only the first warning of each outage of a peer. Akka.Remote warns about every failed connection attempt, and
/// a client tries several times a second. This class is an Akka log filter for the console, and <see cref="Around"/>
/// wraps an application's loggers, which Akka does not filter. Thread-safe.
/// </summary>
/// <param name="reminder">How often a warning is kept while the outage lasts; null for never.</param>
internal sealed partial class OutageFilter(TimeProvider time, TimeSpan? reminder = null) : LogFilterBase
{
    private const string ClientCategory = "Paxi.Client";
    private const int MaxPeers = 256;

    /// <summary>After this long without a warning about a peer, its outage counts as over.</summary>
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, (long Last, long Kept)> _warnedAt = new(StringComparer.Ordinal);

    public override LogFilterType FilterType => LogFilterType.Content;

    public override LogFilterDecision ShouldKeepMessage(LogEvent content, string? expandedMessage = null) =>
        content is Warning && IsRepeated(expandedMessage ?? content.ToString())
            ? LogFilterDecision.Drop
            : LogFilterDecision.Keep;

    /// <summary>Wraps the loggers for a client's own actor system. The caller must still dispose of them.</summary>
    public ILoggerFactory Around(ILoggerFactory loggers) => new Factory(this, loggers);

    [GeneratedRegex(
        @"(?:(?:unreachable remote|Quarantined) address \[|Association with remote system |AssociationError \S+ -> )"
        + @"akka[.a-z]+://[^\s/@]+(?<peer>@[^\s/]+:\d+)"
        + $@"|(?<peer>[^\s/]+:\d+) {LogMarkers.OtherProtocol}")]
    private static partial Regex UnreachableWarning();

    [GeneratedRegex(@"\b\w+Exception(?=:| \()")]
    private static partial Regex ExceptionName();

    /// <summary>The type of the innermost exception, which Akka often gives only in the text.</summary>
    public static string? FindCause(string text, Exception? cause) =>
        cause?.GetBaseException().GetType().Name ?? ExceptionName().Matches(text).LastOrDefault()?.Value;

    /// <summary>Whether the text is about an outage that was already reported.</summary>
    /// <param name="cause">Each type of cause is reported separately.</param>
    public bool IsRepeated(string warning, string? cause = null)
    {
        if (UnreachableWarning().Match(warning) is not { Success: true, Groups: [_, { Value: var peer }] })
        {
            return false;
        }

        var isKnownOutage = RecordWarning(peer);
        return cause is null ? isKnownOutage : RecordWarning($"{peer} {cause}");
    }

    /// <returns>Whether a warning with this key was already reported.</returns>
    private bool RecordWarning(string key)
    {
        lock (_warnedAt)
        {
            var isRepeated = _warnedAt.TryGetValue(key, out var at) && time.GetElapsedTime(at.Last) < QuietPeriod
                && time.GetElapsedTime(at.Kept) < (reminder ?? TimeSpan.MaxValue);
            if (_warnedAt.Count > MaxPeers)
            {
                _warnedAt.Clear();
            }

            var now = time.GetTimestamp();
            _warnedAt[key] = (now, isRepeated ? at.Kept : now);
            return isRepeated;
        }
    }

    private sealed class Factory(OutageFilter filter, ILoggerFactory loggers) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => new Logger(filter, loggers.CreateLogger(ClientCategory));

        public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

        public void Dispose()
        {
        }
    }

    private sealed class Logger(OutageFilter filter, ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (logLevel != LogLevel.Warning || !filter.IsRepeated(formatter(state, exception)))
            {
                logger.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
