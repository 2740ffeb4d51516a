using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>A bug that a test plants between the logic of the locks and the store.</summary>
internal sealed record LockBug
{
    public Func<Conditional, Conditional> Command { get; init; } = static command => command;

    public Func<Conditional, Reply, Reply> Reply { get; init; } = static (_, reply) => reply;

    /// <summary>Changes the commands of imports.</summary>
    public Func<Conditional, Conditional>? Import { get; init; }

    /// <summary>Multiplies the speed of every other user's clock.</summary>
    public double ClockFactor { get; init; } = 1;
}

/// <summary>Runs the client's <see cref="LockStep"/>s in virtual time, with clocks of its own.</summary>
/// <param name="speed">The rate of its monotonic clock; 1 is exact.</param>
/// <param name="wallOffset">The error of its wall clock.</param>
internal sealed class LockProcess(
    SimulatedWorld world, SimulatedClient client, double speed = 1, TimeSpan wallOffset = default, LockBug? bug = null)
{
    public LockClock Clock { get; } =
        new(() => (long)(world.NowTicks * speed), () => SimulatedWorld.Epoch + world.Now + wallOffset);

    public void After(TimeSpan pause, Action action) => world.ScheduleOnce(pause / speed, action);

    public void Send(Conditional command, Action<Reply> answered) =>
        client.Send(WithTimeout(bug?.Command(command) ?? command),
            reply => answered(bug?.Reply(command, reply) ?? reply));

    /// <summary>The same client and clocks, with another bug.</summary>
    public LockProcess With(LockBug other) => new(world, client, speed, wallOffset, other);

    /// <summary>Waits for a lock, and reports its holder to the check.</summary>
    public void Acquire(
        string name, long id, TimeSpan timeToLive, KeyLockCheck check, int user, Action<LockHolder> acquired)
    {
        var acquisition = new LockAcquisition(
            new LockView(new KeyLock(name), Clock), id, timeToLive, default, LockWait.UntilAcquired);
        Run(acquisition.Steps(),
            _ => acquired(new LockHolder(this, check, user, acquisition.Tenure!, acquisition.RenewedAt)));
    }

    /// <param name="ended">Gets false if it was interrupted.</param>
    /// <param name="isInterrupted">Asked after each step.</param>
    public void Run(IEnumerable<LockStep> steps, Action<bool> ended, Func<bool>? isInterrupted = null)
    {
        var iterator = steps.GetEnumerator();
        RunNextStep();

        void ContinueUnlessInterrupted()
        {
            if (isInterrupted?.Invoke() == true)
            {
                ended(false);
            }
            else
            {
                RunNextStep();
            }
        }

        void RunNextStep()
        {
            if (!iterator.MoveNext())
            {
                ended(true);
                return;
            }

            var step = iterator.Current;
            if (step.Posted is { } posted)
            {
                Send(step.Commands[0], reply => (reply.Outcome == Outcome.Done ? posted : null)?.Invoke());
                RunNextStep();
                return;
            }

            var missing = step.Commands.Count;
            if (missing == 0)
            {
                After(step.Pause, ContinueUnlessInterrupted);
            }

            foreach (var (index, command) in step.Commands.Index())
            {
                Send(command, reply =>
                {
                    step.Replies[index] = reply;
                    if (--missing == 0)
                    {
                        ContinueUnlessInterrupted();
                    }
                });
            }
        }
    }

    /// <summary>
    /// A workload's timeout may be shorter than any forwarded write, so that outcomes are unknown. An acquisition
    /// repeats such a write until it is answered, so it gets enough time once the faults are over.
    /// </summary>
    private Conditional WithTimeout(Conditional command) => world.Now < 2 * FaultPlan.Horizon
        ? command
        : command with { Timeout = command.Timeout ?? TimeSpan.FromSeconds(10) };
}
