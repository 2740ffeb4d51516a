using System.Collections.Concurrent;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>The findings of one seed.</summary>
internal sealed class Verdicts(Sandbox sandbox)
{
    private readonly ConcurrentQueue<Finding> _failures = [];
    private readonly List<(TimeSpan Length, string Text)> _outages = [];

    public bool HasPassed => _failures.IsEmpty;

    /// <summary>The first line of each finding, and the longest outage that was measured.</summary>
    public IEnumerable<string> Summary => _failures.Select(finding => finding.ToString().Split('\n')[0]).Distinct()
        .Concat(_outages.OrderDescending().Take(1).Select(outage => $"longest outage: {outage.Text}"));

    public void Add(Finding finding)
    {
        _failures.Enqueue(finding);
        sandbox.Log($"FAILED: {finding}");
    }

    public void AddOutage(string cause, TimeSpan length, TimeSpan limit)
    {
        var text = $"{length.TotalSeconds:0.0} s (limit {limit.TotalSeconds:0} s) after {cause}";
        _outages.Add((length, text));
        sandbox.Log($"outage: {text}");
        if (length > limit)
        {
            Add(new Finding(OutageCheck.Title, text));
        }
    }

    /// <summary>Polls until <paramref name="obstacle"/> returns null, and adds a finding if it never does.</summary>
    public async Task ExpectAsync(string check, Func<Task<string?>> obstacle)
    {
        if (await sandbox.PollAsync(sandbox.Timeout, obstacle) is { } last)
        {
            Add(new Finding(check, last));
        }
    }
}
