using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>What the users of locks in one run have in common.</summary>
/// <param name="MayBegin">Returns false when no further round may begin.</param>
internal sealed record LockScene(KeyLockCheck Check, Coverage Coverage, TimeSpan TimeToLive, Func<bool> MayBegin);

/// <summary>
/// A simulated client that acquires locks and reads their holders with the real client's logic. At random, it gives up
/// or crashes while waiting, and crashes or stalls beyond the time to live while holding a lock.
/// </summary>
internal sealed class LockUser(LockScene scene, LockProcess process, SeededRandom random, int number) : IRunClient
{
    private readonly Dictionary<string, LockSighting?> _sightings = [];

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    public void Rest() => process.After(Happens(30) ? TimeSpan.Zero : RandomDuration(0.5), BeginRound);

    private bool Happens(int percent) => random.Next(100) < percent;

    /// <summary>A random duration of up to this multiple of the time to live.</summary>
    private TimeSpan RandomDuration(double max) => scene.TimeToLive * (max * random.NextDouble());

    private void Count(string what, bool happened = true) => scene.Coverage[what] += happened ? 1 : 0;

    private void BeginRound()
    {
        IsDone = !scene.MayBegin();
        if (IsDone)
        {
            return;
        }

        var name = Happens(75) ? "lock0" : "lock1";
        var view = new LockView(new KeyLock(name), process.Clock, _sightings.GetValueOrDefault(name));
        if (Happens(20))
        {
            ReadLeader(view);
        }
        else
        {
            Acquire(view);
        }
    }

    private void ReadLeader(LockView view)
    {
        var (reader, holder) = (new LeaderReader(view), scene.Check.HolderOf(view.Keys.Name));
        process.Run(reader.Read(), _ =>
        {
            scene.Check.Read(holder, reader.Leader?.Fence);
            Count("leaders read", reader.Leader is not null);
            Rest();
        });
    }

    private void Acquire(LockView view)
    {
        var wait = Happens(70) ? LockWait.UntilAcquired : Happens(50) ? LockWait.Never : LockWait.NeverIgnoringClaims;
        var acquisition = new LockAcquisition(view, random.NextInt64(), scene.TimeToLive, default, wait);
        var stopsAt = Happens(15) ? process.Clock.Now + RandomDuration(0.5).Ticks : long.MaxValue;
        var wasHeld = false;
        process.Run(acquisition.Steps(), isComplete =>
        {
            _sightings[view.Keys.Name] = view.Sighting;
            if (acquisition.Tenure is { } tenure)
            {
                Count("locks taken");
                Count("locks taken from dead holders", wasHeld);
                WriteAndRenew(
                    new LockHolder(process, scene.Check, number, tenure, acquisition.RenewedAt), random.Next(4));
            }
            else if (isComplete || Happens(75))
            {
                process.Run(acquisition.Cleanup.Select(LockStep.TrySend), _ => Rest());
            }
            else
            {
                Crash();
            }
        }, () =>
        {
            wasHeld = view.Record is { IsHeld: true } && (wasHeld || view.IsFree);
            return process.Clock.Now >= stopsAt;
        });
    }

    private void WriteAndRenew(LockHolder holder, int rounds)
    {
        if (rounds == 0 || !holder.IsValid)
        {
            ReleaseCrashOrStall(holder);
            return;
        }

        holder.Write(isWritten =>
        {
            Count("guarded writes", isWritten == true);
            process.After(RandomDuration(0.2), () => holder.Renew(_ => WriteAndRenew(holder, rounds - 1)));
        });
    }

    private void ReleaseCrashOrStall(LockHolder holder)
    {
        if (Happens(75))
        {
            holder.Release(_ => Rest());
        }
        else if (Happens(30))
        {
            Crash();
        }
        else
        {
            process.After(scene.TimeToLive + RandomDuration(1), () => holder.Write(isWritten =>
            {
                Count("writes fenced off", isWritten == false);
                holder.Renew(_ => holder.Release(_ => Rest()));
            }));
        }
    }

    /// <summary>Simulates a crash: the user continues as a new process with an empty cache.</summary>
    private void Crash()
    {
        _sightings.Clear();
        Rest();
    }
}
