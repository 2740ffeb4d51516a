using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Event;

namespace Paxi.Actors.Wire;

/// <summary>
/// Counts the messages that an actor system has rejected, and logs each kind once, so that a peer which keeps sending
/// them fills neither the log nor the memory. Thread-safe.
/// </summary>
internal sealed class Refusals
{
    /// <summary>How many kinds of rejection are tracked. Further kinds are counted, but not logged.</summary>
    public const int MaxKinds = 64;

    private const int MaxKindLength = 100;

    private static readonly Meter Meter = new("Paxi");

    private static readonly Counter<long> Counter =
        Meter.CreateCounter<long>("paxi.wire.refused", "{message}", "Incoming messages that were refused");

    private readonly HashSet<string> _logged = new(StringComparer.Ordinal);
    private readonly KeyValuePair<string, object?> _tag;
    private readonly ILoggingAdapter _log;
    private long _count;

    internal Refusals(ActorSystem system)
    {
        _log = Logging.GetLogger(system, typeof(Refusals));
        _tag = new KeyValuePair<string, object?>("system", system.Name);
    }

    /// <summary>The number of rejected messages since the actor system started.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>Counts a rejection that also happens in normal operation, and logs it only at debug level.</summary>
    internal void ReportQuietly(string kind, string reason)
    {
        Add();
        _log.Debug("refused {0}: {1}", kind, reason);
    }

    /// <param name="kind">Identifies the message by its manifest, type name or tag.</param>
    /// <param name="reason">Why it was refused.</param>
    internal void Report(string kind, string reason)
    {
        Add();
        bool last;
        lock (_logged)
        {
            if (_logged.Count >= MaxKinds || !_logged.Add(kind.Length <= MaxKindLength ? kind : kind[..MaxKindLength]))
            {
                return;
            }

            last = _logged.Count == MaxKinds;
        }

        _log.Warning("refused {0}: {1}; repeats are counted but not logged", Line(kind), Line(reason));
        if (last)
        {
            _log.Warning("refused {0} kinds of messages; further kinds are counted but not logged", MaxKinds);
        }
    }

    private void Add()
    {
        Interlocked.Increment(ref _count);
        Counter.Add(1, _tag);
    }

    /// <summary>Shortens untrusted text and keeps it on one line of the log.</summary>
    private static string Line(string text)
    {
        var line = text.ReplaceLineEndings(" ");
        return line.Length <= 2 * MaxKindLength ? line : line[..(2 * MaxKindLength)];
    }
}
