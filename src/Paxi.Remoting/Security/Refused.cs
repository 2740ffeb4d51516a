using System.Diagnostics.Metrics;

namespace Paxi.Actors.Security;

/// <summary>
/// Counts the peers that a port turns away, as <c>paxi.security.refused</c> of the meter <c>Paxi</c>, and names each once:
/// who keeps trying must fill neither the log nor the memory. Thread-safe.
/// </summary>
/// <param name="port">Which one, for the lines and the tag <c>port</c>: <c>remote</c>, <c>rest</c> or <c>etcd</c>.</param>
/// <param name="say">Takes a line for the log.</param>
public sealed class Refused(string port, Action<string> say)
{
    /// <summary>How many are named; later ones are counted only.</summary>
    public const int MaxNames = 256;

    /// <summary>The value of the tag <c>port</c> for Akka.Remote.</summary>
    internal const string RemotePort = "remote";

    private const int MaxLength = 300;

    private static readonly Meter Meter = new("Paxi");

    private static readonly Counter<long> Counter =
        Meter.CreateCounter<long>("paxi.security.refused", "{refusal}", "Connections and requests of peers that were turned away");

    private readonly HashSet<(string Peer, string Kind)> _named = [];
    private long _count;

    /// <summary>How many times since it was made.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>Counts, and names the peer unless it was named for this kind of reason.</summary>
    /// <param name="peer">Its address without the port, which is another each time.</param>
    /// <param name="reason">Why, as a part of a line; it may hold what the peer sent, but no secret.</param>
    /// <param name="kind">One of a few fixed words, the tag <c>reason</c>: <c>certificate</c>, <c>token</c>, <c>rights</c>, <c>limit</c>.</param>
    public void Report(string peer, string reason, string kind = "certificate")
    {
        ArgumentNullException.ThrowIfNull(peer);
        ArgumentNullException.ThrowIfNull(reason);
        Interlocked.Increment(ref _count);
        Counter.Add(1, new KeyValuePair<string, object?>("port", port), new KeyValuePair<string, object?>("reason", kind));
        bool isLast;
        lock (_named)
        {
            if (_named.Count >= MaxNames || !_named.Add((Line(peer), kind)))
            {
                return;
            }

            isLast = _named.Count == MaxNames;
        }

        say($"refused {Line(peer)} ({port}): {Line(reason)}; further times are counted only");
        if (isLast)
        {
            say($"refused {MaxNames} peers ({port}); further ones are counted only");
        }
    }

    /// <summary>What came from outside must neither break the lines of the log nor steer a terminal.</summary>
    internal static string Line(string text) => string.Concat(text.Take(MaxLength).Select(static one => char.IsControl(one) ? ' ' : one));
}
