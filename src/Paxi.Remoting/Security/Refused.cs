using System.Diagnostics.Metrics;

namespace Paxi.Actors.Security;

/// <summary>
/// Counts the peers that a port rejects, in the metric <c>paxi.security.refused</c> of the meter <c>Paxi</c>. Each peer
/// is logged once, so that one which keeps trying fills neither the log nor the memory. Thread-safe.
/// </summary>
/// <param name="port">
/// The port's name in the log and in the tag <c>port</c>: <c>remote</c>, <c>rest</c> or <c>etcd</c>.
/// </param>
/// <param name="say">Writes a line to the log.</param>
internal sealed class Refused(string port, Action<string> say)
{
    /// <summary>How many peers are logged. Later ones are only counted.</summary>
    public const int MaxNames = 256;

    /// <summary>The value of the tag <c>port</c> for Akka.Remote.</summary>
    internal const string RemotePort = "remote";

    private const int MaxLength = 300;

    private static readonly Meter Meter = new("Paxi");

    private static readonly Counter<long> Counter =
        Meter.CreateCounter<long>(
            "paxi.security.refused", "{refusal}", "Connections and requests of peers that were refused");

    private readonly HashSet<(string Peer, string Kind)> _named = [];
    private long _count;

    /// <summary>The number of rejections so far.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>Counts a rejection, and logs it unless this peer was already logged for this kind of reason.</summary>
    /// <param name="peer">The peer's address without the port, which changes with each connection.</param>
    /// <param name="reason">
    /// The reason, as part of a log line. It may quote the peer, but must contain no secret.
    /// </param>
    /// <param name="kind">
    /// One of a few fixed words, the tag <c>reason</c>: <c>certificate</c>, <c>token</c>, <c>rights</c>, <c>limit</c>.
    /// </param>
    public void Report(string peer, string reason, string kind = "certificate")
    {
        ArgumentNullException.ThrowIfNull(peer);
        ArgumentNullException.ThrowIfNull(reason);
        Interlocked.Increment(ref _count);
        Counter.Add(
            1, new KeyValuePair<string, object?>("port", port), new KeyValuePair<string, object?>("reason", kind));
        bool isLast;
        lock (_named)
        {
            if (_named.Count >= MaxNames || !_named.Add((Line(peer), kind)))
            {
                return;
            }

            isLast = _named.Count == MaxNames;
        }

        say($"refused {Line(peer)} ({port}): {Line(reason)}; repeats are counted but not logged");
        if (isLast)
        {
            say($"refused {MaxNames} peers ({port}); further peers are counted but not logged");
        }
    }

    /// <summary>
    /// Truncates untrusted text and removes control characters, so that it cannot forge log lines or control a
    /// terminal.
    /// </summary>
    internal static string Line(string text) =>
        string.Concat(text.Take(MaxLength).Select(static one => char.IsControl(one) ? ' ' : one));
}
