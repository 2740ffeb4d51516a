using System.Globalization;
using Paxi.Bench.Reports;
using Paxi.Bench.Versus;

namespace Paxi.Bench.Jobs;

/// <summary>Compares the results of all systems with those of etcd.</summary>
internal sealed class JobReport(IReadOnlyList<JobResult> results)
{
    public bool HasFailure => results.Any(static result => result.Error is not null);

    /// <returns>Null if either has failed, or etcd has not run.</returns>
    public double? TimesEtcd(JobResult result) =>
        result.Seconds / results.FirstOrDefault(one => one.System == Contender.Etcd && one.Job == result.Job)?.Seconds;

    public TextTable ToTable()
    {
        var peaks = results.GroupBy(static result => result.System)
            .Select(static jobs => (System: jobs.Key, Mib: jobs.Max(static job => job.PeakMib))).ToList();
        var peakOfEtcd = peaks.Find(static peak => peak.System == Contender.Etcd).Mib;
        return new TextTable("Seconds, and the ratio to etcd",
        [
            ["job", .. peaks.Select(static peak => peak.System)],
            .. results.GroupBy(static result => result.Job).Select(Row),
            ["peak MiB of a member", .. peaks.Select(peak => Peak(peak.System, peak.Mib))],
        ]);

        string Peak(string system, double mib) =>
            mib > 0 ? Cell(system, mib, "0", peakOfEtcd > 0 ? mib / peakOfEtcd : null) : "unknown";
    }

    private static string Cell(string system, double value, string format, double? ratio) =>
        value.ToString(format, CultureInfo.InvariantCulture)
        + (ratio is null || system == Contender.Etcd ? "" : FormattableString.Invariant($" ({ratio:0.00}x)"));

    private string[] Row(IGrouping<string, JobResult> job) =>
    [
        job.Key,
        .. job.Select(result =>
            result.Seconds is { } seconds ? Cell(result.System, seconds, "0.000", TimesEtcd(result)) : "failed"),
    ];
}
