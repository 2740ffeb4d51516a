using System.Diagnostics;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Shrinks a failed run: it repeats the seed with fewer operations and faults, and keeps each change that still
/// violates the same property. It is limited by wall-clock time, so its result may differ between machines. Read the
/// shrunk run, but use the seed to reproduce the failure.
/// </summary>
internal static class RunShrinker
{
    /// <param name="protocol">The protocol of the failed run.</param>
    /// <param name="failed">The failed run.</param>
    /// <param name="limit">Wall-clock time to spend.</param>
    /// <returns>The shortest failing run found, which is the given one if nothing can be removed.</returns>
    public static RunReport Shrink(IProtocol protocol, RunReport failed, TimeSpan limit)
    {
        ArgumentNullException.ThrowIfNull(failed);
        var search = new Attempts(protocol, failed, limit);
        search.CutAllEvents();
        search.CutOperations();
        search.CutEvents();
        search.CalmLinks();
        search.CutOperations();
        return search.Best;
    }

    private sealed class Attempts
    {
        private readonly long _started = Stopwatch.GetTimestamp();
        private readonly IProtocol _protocol;
        private readonly RunOptions _options;
        private readonly string _check;
        private readonly TimeSpan _limit;

        public Attempts(IProtocol protocol, RunReport failed, TimeSpan limit)
        {
            (_protocol, _options, _limit, Best) =
                (protocol, failed.Options with { Trace = null, Steps = null }, limit, failed);
            _check = failed.Violation?.Check
                ?? throw new ArgumentException("the run has no violation to shrink", nameof(failed));
        }

        public RunReport Best { get; private set; }

        private bool IsOver => Stopwatch.GetElapsedTime(_started) > _limit;

        /// <summary>
        /// Tries all operations without faults. Once the operations are cut, a run may need a fault only for its effect
        /// on timing.
        /// </summary>
        public void CutAllEvents() => Try(Best.Plan with { Events = [] }, _options.Operations);

        /// <summary>
        /// Finds the fewest operations that still fail, by trying to cut half of them, then a quarter, and so on.
        /// </summary>
        public void CutOperations()
        {
            for (var cut = Best.Operations / 2; cut > 0 && !IsOver;)
            {
                if (!Try(Best.Plan, Best.Operations - cut))
                {
                    cut /= 2;
                }

                cut = Math.Min(cut, Best.Operations / 2);
            }
        }

        /// <summary>
        /// Leaves out ever smaller groups of faults (Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing
        /// Input, 2002).
        /// </summary>
        public void CutEvents()
        {
            var violatedAt = Best.Violation!.At;
            Try(
                Best.Plan with { Events = [.. Best.Plan.Events.Where(fault => fault.At <= violatedAt)] },
                Best.Operations);
            Try(Best.Plan with { Events = [] }, Best.Operations);
            if (Best.Plan.Lasting is not null)
            {
                Try(Best.Plan with { Lasting = null }, Best.Operations);
            }

            for (var group = Math.Max(1, Best.Plan.Events.Length / 2); group > 0 && !IsOver; group /= 2)
            {
                for (var first = 0; first < Best.Plan.Events.Length && !IsOver;)
                {
                    var fewer = Best.Plan.Events.RemoveRange(first, Math.Min(group, Best.Plan.Events.Length - first));
                    if (!Try(Best.Plan with { Events = fewer }, Best.Operations))
                    {
                        first += group;
                    }
                }
            }
        }

        public void CalmLinks()
        {
            var conditions = Best.Plan.Conditions;
            Try(Best.Plan with { Conditions = conditions.Near }, Best.Operations);
            if (!Try(Best.Plan with { Conditions = Best.Plan.Conditions.Reliable }, Best.Operations))
            {
                Try(Best.Plan with { Conditions = Best.Plan.Conditions with { Loss = 0 } }, Best.Operations);
                Try(Best.Plan with { Conditions = Best.Plan.Conditions with { Duplication = 0 } }, Best.Operations);
                Try(Best.Plan with { Conditions = Best.Plan.Conditions with { Reordering = 0 } }, Best.Operations);
            }
        }

        private bool Try(FaultPlan plan, int operations)
        {
            if (IsOver || operations <= 0)
            {
                return false;
            }

            var run = SimulationRun.Run(_protocol, _options with { Plan = plan, StopAfter = operations });
            if (run.Violation?.Check != _check)
            {
                return false;
            }

            // Accept only a simpler run, so that the search terminates.
            var isShorter = run.Operations < Best.Operations || plan.Events.Length < Best.Plan.Events.Length
                || plan.Conditions != Best.Plan.Conditions
                || plan.Lasting != Best.Plan.Lasting;
            Best = isShorter ? run : Best;
            return isShorter;
        }
    }
}
