using System.Net;
using System.Net.Sockets;

namespace Paxi.Actors.Remoting;

/// <summary>Resolves host names, and uses the last known address while DNS is slow or fails. Thread-safe.</summary>
/// <remarks>
/// A lookup takes 5 s for each name server that is down, and cannot be cancelled. So it has its own thread, outlives a
/// caller that gives up, and is shared by all who ask meanwhile. Only a new address replaces the known one. Even "no
/// such name" does not, because some systems report an outage that way. The address may have been reassigned, as
/// with any stale record, which is why replicas check cluster IDs.
/// </remarks>
/// <param name="lookUp">The blocking lookup.</param>
/// <param name="time">The clock for the wait and for the order of lookups.</param>
/// <param name="maxNames">How many names are remembered.</param>
internal sealed class NameResolver(Func<string, IPAddress[]> lookUp, TimeProvider time, int maxNames = 1024)
{
    /// <summary>A lookup that takes longer than this is slow.</summary>
    public static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<string, Lookups> _names = new(StringComparer.OrdinalIgnoreCase);

    public static NameResolver Shared { get; } = new(Dns.GetHostAddresses, TimeProvider.System);

    /// <param name="host">A name or an IP address, which may be in brackets.</param>
    /// <param name="cancellation">Ends the wait, but not the lookup.</param>
    /// <returns>At least one address. The caller must not change the array.</returns>
    /// <exception cref="SocketException">The lookup failed, and no earlier address is known.</exception>
    public async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation = default)
    {
        if (IPAddress.TryParse(host.Trim('[', ']'), out var literal))
        {
            return [literal];
        }

        var (current, previous, _) = Start(host);
        try
        {
            var timeout = previous is null ? Timeout.InfiniteTimeSpan : SlowAfter;
            return await current.WaitAsync(timeout, time, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (previous is not null && fault is TimeoutException or SocketException)
        {
            return previous;
        }
    }

    private Lookups Start(string host)
    {
        lock (_names)
        {
            var last = _names.GetValueOrDefault(host);
            if (last is { Current.IsCompleted: false })
            {
                return last;
            }

            if (last is null && _names.Count >= maxNames)
            {
                // Names without an address go first, so that an outage does not displace the known ones.
                _names.Remove(_names.MinBy(static name => (name.Value.Known is not null, name.Value.StartedAt)).Key);
            }

            var next = Task.Factory.StartNew(
                () => LookUp(host), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            return _names[host] = new Lookups(next, last?.Known, time.GetTimestamp());
        }
    }

    private IPAddress[] LookUp(string host) =>
        lookUp(host) is { Length: > 0 } found ? found : throw new SocketException((int)SocketError.HostNotFound);

    /// <param name="Previous">The last successful answer before the current lookup, if there was one.</param>
    private sealed record Lookups(Task<IPAddress[]> Current, IPAddress[]? Previous, long StartedAt)
    {
        public IPAddress[]? Known => Current is { IsCompleted: true, Exception: null } ? Current.Result : Previous;
    }
}
