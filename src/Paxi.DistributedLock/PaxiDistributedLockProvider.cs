using Medallion.Threading;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.DistributedLock;

/// <summary>Provides Paxi locks to the DistributedLock library. Thread-safe; it never disposes of the client.</summary>
public sealed class PaxiDistributedLockProvider : IDistributedLockProvider
{
    private readonly IPaxiClient _client;
    private readonly string _prefix;
    private readonly LockOptions _options;

    /// <exception cref="ArgumentException">The prefix is too long, or the time to live is not positive.</exception>
    public PaxiDistributedLockProvider(IPaxiClient client, PaxiDistributedLockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        options ??= new PaxiDistributedLockOptions();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.TimeToLive, TimeSpan.Zero);
        _client = client;
        _prefix = SafeName.CheckPrefix(options.Prefix, nameof(options));
        _options = new LockOptions { TimeToLive = options.TimeToLive };
    }

    /// <summary>Creates a lock object, without contacting the store.</summary>
    /// <param name="name">Any text; case matters.</param>
    public PaxiDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new PaxiDistributedLock(_client, _prefix + SafeName.Of(name), _options);
    }

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);
}
