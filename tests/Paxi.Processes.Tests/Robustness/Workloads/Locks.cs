using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.StoreRuns;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Two clients take turns holding one lock.</summary>
internal sealed class Locks : Workload
{
    public const int TtlSeconds = 5;

    private static readonly LockOptions Options = new() { TimeToLive = TimeSpan.FromSeconds(TtlSeconds) };

    private readonly KeyLockCheck _check;

    public Locks(Round round)
        : base(round, "locks") => _check = Attach(new KeyLockCheck());

    /// <summary>Locks must also work in a full store.</summary>
    public override bool MustProgress => true;

    protected override IEnumerable<Func<CancellationToken, Task>> Steps =>
        [stop => HoldAsync(Round.Client, 1, stop), stop => HoldAsync(Round.OtherClient, 2, stop)];

    private async Task HoldAsync(PaxiClient client, int user, CancellationToken stop)
    {
        await using var held = await client.AcquireLockAsync(Round.Key("app/lock"), Options, stop);
        var isReleased = false;
        lock (Gate)
        {
            var belief = new LockBelief(
                held.Name, user, held.Fence, () => !isReleased && !held.Lost.IsCancellationRequested);
            if (belief.IsValid())
            {
                _check.Holds(belief);
                Succeeded();
            }
        }

        await Task.Delay(300, CancellationToken.None);
        lock (Gate)
        {
            isReleased = true;
        }
    }
}
