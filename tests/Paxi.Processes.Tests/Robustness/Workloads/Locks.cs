using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Two clients take turns holding one lock.</summary>
internal class Locks : Workload
{
    public const int TtlSeconds = 5;

    private static readonly LockOptions Options = new() { TimeToLive = TimeSpan.FromSeconds(TtlSeconds) };

    private readonly KeyLockCheck _check;

    public Locks(Round round, string name = "locks", string key = "app/lock")
        : base(round, name) => (_check, LockName) = (Attach(new KeyLockCheck()), round.Key(key));

    /// <summary>Locks must also work in a full store.</summary>
    public override bool MustProgress => true;

    protected string LockName { get; }

    protected override IEnumerable<Func<CancellationToken, Task>> Steps =>
        [stop => HoldAsync(Round.Client, 1, Succeeded, stop), stop => HoldAsync(Round.OtherClient, 2, Succeeded, stop)];

    protected async Task HoldAsync(PaxiClient client, int user, Action onHeld, CancellationToken stop)
    {
        await using var held = await client.AcquireLockAsync(LockName, Options, stop);
        await RelyOnAsync(new LockBelief(LockName, user, held.Fence, () => !held.Lost.IsCancellationRequested), onHeld);
    }

    protected async Task RelyOnAsync(LockBelief held, Action onHeld)
    {
        var isReleased = false;
        lock (Gate)
        {
            var belief = held with { IsValid = () => !isReleased && held.IsValid() };
            if (belief.IsValid())
            {
                _check.Holds(belief);
                onHeld();
            }
        }

        await Task.Delay(300, CancellationToken.None);
        lock (Gate)
        {
            isReleased = true;
        }
    }
}
