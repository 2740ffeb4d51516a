namespace Paxi.Coordination;

/// <summary>
/// Ends each <see cref="Tenure"/> that was not renewed in time. It has a dedicated thread while any lease is held,
/// because a starved thread pool stops both the renewals and the timers that would report the loss.
/// </summary>
internal static class TenureWatchdog
{
    /// <summary>Timeouts pause while the machine is suspended, so the clock is read at least this often.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private static readonly object Gate = new();
    private static readonly List<Tenure> Tenures = [];

    /// <summary>Watches the tenure until it has ended.</summary>
    public static void Add(Tenure tenure)
    {
        lock (Gate)
        {
            Tenures.Add(tenure);
            if (Tenures.Count == 1)
            {
                new Thread(Run) { IsBackground = true, Name = "paxi akka leases" }.UnsafeStart();
            }
            else if (tenure.Left < MaxWait)
            {
                Monitor.Pulse(Gate);
            }
        }
    }

    private static void Run()
    {
        lock (Gate)
        {
            while (true)
            {
                Tenures.RemoveAll(static tenure => tenure.EndIfOverdue());
                if (Tenures.Count == 0)
                {
                    return;
                }

                var left = Tenures.Min(static tenure => tenure.Left.TotalMilliseconds);
                Monitor.Wait(Gate, TimeSpan.FromMilliseconds(Math.Clamp(left, 1, MaxWait.TotalMilliseconds)));
            }
        }
    }
}
