using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>Checks that the replicas release the locks of dead holders, although nobody contends for them.</summary>
internal sealed class LockExpiryProbe(RunContext run, ProbeClients probes)
{
    private static readonly LockRecord Abandoned =
        new(Fence: 1, IsHeld: true, Holder: 1, Write: 1, TimeSpan.FromSeconds(1), WrittenAt: 0, Version: 1, default);

    /// <summary>Abandons a lock, in case the clients released theirs, and waits until all are free.</summary>
    public bool LocksExpire()
    {
        if (!run.HasLocks)
        {
            return true;
        }

        var client = probes.Add(run.Healthy);
        var held = new SortedSet<string>(["lock0", "lock1", "abandoned"], StringComparer.Ordinal);
        Await("lock0");
        Await("lock1");
        probes.SendUntilDone(
            client, () => new KeyLock("abandoned").Replace(null, Abandoned), () => Await("abandoned"), _ => { });
        run.Advance(() => held.Count == 0, run.Options.LivenessBound);
        if (held.Count > 0 && !run.IsOver)
        {
            run.Cluster.Checks.Report(
                KeyLockCheck.Expires, KeyLockCheck.ExpiryManual, $"{string.Join(", ", held)} is still held "
                + $"{run.Options.LivenessBound.TotalSeconds:0} s of virtual time after its holder has died");
        }

        return !run.IsOver;

        void Await(string name) => client.SendOutsideHistory(new KeyLock(name).ReadState(ReadMode.Log), reply =>
        {
            if (reply.Store is ConditionalResult result
                && !(KeyLock.Found(result) is { } bytes && LockRecord.Parse(bytes) is { IsHeld: true }))
            {
                held.Remove(name);
            }
            else
            {
                run.World.ScheduleOnce(Abandoned.TimeToLive, () => Await(name));
            }
        });
    }
}
