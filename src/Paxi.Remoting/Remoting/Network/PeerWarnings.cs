using Akka.Event;

namespace Paxi.Actors.Remoting;

/// <summary>Logs each warning about a peer once, however often the connection is retried. Thread-safe.</summary>
internal sealed class PeerWarnings(ILoggingAdapter log)
{
    private const int MaxRemembered = 256;

    /// <summary>A warning that has not come up for this long is about a new incident.</summary>
    private const long QuietMilliseconds = 60_000;

    private readonly Dictionary<string, long> _seenAt = new(StringComparer.Ordinal);

    public void Warn(string line)
    {
        var now = Environment.TickCount64;
        lock (_seenAt)
        {
            var isRepeated = _seenAt.TryGetValue(line, out var last) && now - last < QuietMilliseconds;
            if (_seenAt.Count > MaxRemembered)
            {
                _seenAt.Clear();
            }

            _seenAt[line] = now;
            if (isRepeated)
            {
                return;
            }
        }

        log.Warning("{0}", line);
    }
}
