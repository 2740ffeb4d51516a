using System.Globalization;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.TestKit.CommandLine;

/// <summary>
/// The totals over all seeds. It is thread-safe, and its results do not depend on the threads' timing.
/// </summary>
internal sealed class SimulateTally(ulong first, int count)
{
    /// <summary>A fault that was planned in this many runs and never occurred is reported.</summary>
    private const int Enough = 20;

    /// <summary>The number of seeds that are searched for an example of a non-linearizable history.</summary>
    private const ulong Searched = 20;

    private readonly Lock _lock = new();
    private readonly UInt128[] _hashes = new UInt128[count];
    private readonly SortedDictionary<ulong, RunReport> _failed = [];
    private readonly SortedDictionary<ulong, string> _undecided = [];

    public int Done { get; private set; }

    /// <inheritdoc cref="RunReport.Weaker"/>
    public string? Weaker { get; private set; }

    /// <summary>
    /// The histories of the first seeds that passed, if the protocol does not promise linearizability.
    /// </summary>
    public SortedDictionary<ulong, History> Unchecked { get; } = [];

    /// <inheritdoc cref="RunReport.SkippedChecks"/>
    public IReadOnlyList<string> SkippedChecks { get; private set; } = [];

    /// <summary>The number of seeds that skipped some checks.</summary>
    public int SeedsWithoutVotes { get; private set; }

    public long Operations { get; private set; }

    public long Messages { get; private set; }

    /// <summary>The simulated time of all runs.</summary>
    public TimeSpan Virtual { get; private set; }

    public long Steps { get; private set; }

    public Coverage Coverage { get; } = new();

    /// <summary>The reports of the failed runs, by seed.</summary>
    public IReadOnlyDictionary<ulong, RunReport> Failed => _failed;

    /// <summary>The reason for each undecided run, by seed.</summary>
    public IReadOnlyDictionary<ulong, string> Undecided => _undecided;

    public int Passed => Done - _failed.Count - _undecided.Count;

    public SimulateProgress Add(RunReport report)
    {
        lock (_lock)
        {
            Done++;
            Weaker ??= report.Weaker;
            Operations += report.Operations;
            Messages += report.Messages;
            Virtual += report.Virtual;
            Steps += report.Steps;
            Coverage.Add(report.Coverage);
            _hashes[(int)(report.Options.Seed - first)] = report.TraceHash.Value;
            if (report.SkippedChecks.Count > 0)
            {
                SkippedChecks = report.SkippedChecks;
                SeedsWithoutVotes++;
            }

            if (report.Violation is not null)
            {
                _failed.Add(report.Options.Seed, report);
            }
            else if (report.Undecided is { } reason)
            {
                _undecided.Add(report.Options.Seed, reason);
            }
            else if (report.Weaker is not null && report.Options.Seed - first < Searched)
            {
                Unchecked.Add(report.Options.Seed, report.History);
            }

            return new SimulateProgress(Done, count, _failed.Count);
        }
    }

    /// <summary>One hash over the traces of all runs, in the order of the seeds.</summary>
    public string TraceHash()
    {
        var hash = default(TraceHash);
        for (var index = 0; index < count; index++)
        {
            hash.Add(first + (ulong)index);
            hash.Add((ulong)(_hashes[index] >> 64));
            hash.Add((ulong)_hashes[index]);
        }

        return hash.ToString();
    }

    /// <summary>The fault families that many runs planned but that never occurred.</summary>
    public IReadOnlyList<string> NeverExercised()
    {
        var missing = new List<string>();
        foreach (var family in FaultPlan.Families)
        {
            var effect = family switch
            {
                "loss" => Coverage["lost"],
                "duplication" => Coverage["duplicated"],
                "reordering" => Coverage["reordered"],
                FaultPlan.Leases => Coverage["reads at a previous owner"],
                _ => Coverage[$"fault {family}"],
            };
            var planned = Coverage[Coverage.PlannedPrefix + family];
            if (planned >= Enough && effect == 0)
            {
                missing.Add(string.Create(CultureInfo.InvariantCulture, $"{family} (planned in {planned} runs)"));
            }
        }

        return missing;
    }
}
