using System.Net;
using System.Net.Sockets;

namespace Paxi.Remoting.Transport;

/// <summary>Resolves host names so that a slow name server delays only the first connection. Thread-safe.</summary>
/// <remarks>
/// A lookup takes 5 s for each name server that is down, and cannot be cancelled. So it has its own thread, outlives a
/// caller that gives up, and is shared by all who ask meanwhile. Addresses change, so the previous answer is used only
/// if it is recent and the new one is slow.
/// </remarks>
/// <param name="lookUp">The blocking lookup.</param>
/// <param name="time">The clock for the age of answers and for the wait.</param>
internal sealed class NameResolver(Func<string, IPAddress[]> lookUp, TimeProvider time)
{
    /// <summary>A lookup that takes longer than this is slow.</summary>
    public static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(250);

    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(30);

    private const int MaxNames = 1024;

    private readonly Dictionary<string, Lookups> _names = new(StringComparer.OrdinalIgnoreCase);

    public static NameResolver Shared { get; } = new(Dns.GetHostAddresses, TimeProvider.System);

    /// <param name="host">A name or an IP address, which may be in brackets.</param>
    /// <param name="cancellation">Ends the wait, but not the lookup.</param>
    /// <returns>At least one address. The caller must not change the array.</returns>
    /// <exception cref="SocketException">The name is not known.</exception>
    public async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation = default)
    {
        if (IPAddress.TryParse(host.Trim('[', ']'), out var literal))
        {
            return [literal];
        }

        var (current, previous) = Start(host);
        if (previous is not null && time.GetElapsedTime(previous.At) < MaxAge)
        {
            try
            {
                return (await current.WaitAsync(SlowAfter, time, cancellation).ConfigureAwait(false)).Addresses;
            }
            catch (TimeoutException)
            {
                return previous.Addresses;
            }
        }

        return (await current.WaitAsync(cancellation).ConfigureAwait(false)).Addresses;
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

            if (_names.Count >= MaxNames)
            {
                _names.Clear();
            }

            var next = Task.Factory.StartNew(
                () => LookUp(host), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            return _names[host] = new Lookups(next, last is { Current.Exception: null } ? last.Current.Result : null);
        }
    }

    private Answer LookUp(string host) => lookUp(host) is { Length: > 0 } found
        ? new Answer(found, time.GetTimestamp())
        : throw new SocketException((int)SocketError.HostNotFound);

    private sealed record Answer(IPAddress[] Addresses, long At);

    /// <param name="Previous">Null if the lookup before the current one failed, or if there was none.</param>
    private sealed record Lookups(Task<Answer> Current, Answer? Previous);
}
