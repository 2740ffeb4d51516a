using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Writes a key with a time to live, waits until it has expired, and continues with a new key.</summary>
internal sealed class ExpiringKeys : Workload
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(2);

    private readonly KeyExpiryCheck _check;
    private int _written;
    private string? _liveKey;

    public ExpiringKeys(Round round)
        : base(round, "expiring keys") => _check = Attach(new KeyExpiryCheck());

    protected override IEnumerable<Func<CancellationToken, Task>> Steps => [StepAsync];

    private async Task StepAsync(CancellationToken stop)
    {
        if (_liveKey is null)
        {
            var (key, sent) = (Round.Key($"expiring/{_written++}"), Round.Sandbox.Now);
            await Round.Client.PutAsync(await WithLeaseAsync(new Put(key, new byte[8]), stop), stop);
            _check.Promise(key, sent + TimeToLive);
            _liveKey = key;
            Succeeded();
        }
        else if (await Round.Client.GetAsync(_liveKey, stop) is null)
        {
            _check.Gone(_liveKey, Round.Sandbox.Now);
            _liveKey = null;
            Succeeded();
        }
    }

    /// <summary>Attaches a lease that nobody renews, as <c>paxi put --ttl</c> does.</summary>
    private async Task<Put> WithLeaseAsync(Put put, CancellationToken stop)
    {
        if (!Round.Cluster.Topology.HasTotalOrder)
        {
            return KeyLeases.Starting(put, KeyLeases.NewId(TimeToLive, _written));
        }

        var reply = await Round.Client.SendAsync(new GrantLease(TimeToLive), stop);
        return reply.Store is LeaseResult lease
            ? put with { Lease = lease.Id }
            : throw new PaxiUnknownOutcomeException(reply);
    }
}
