namespace Paxi.Processes.Tests.Robustness;

/// <summary>The findings of one seed, divided into failures and known faults.</summary>
internal sealed class Verdicts(Sandbox sandbox, Topology topology)
{
    public List<Finding> Failures { get; } = [];

    public List<Finding> Known { get; } = [];

    public void Add(Finding finding)
    {
        var isKnown = KnownFaults.Cover(finding.Check, topology);
        (isKnown ? Known : Failures).Add(finding);
        sandbox.Log($"{(isKnown ? "known fault" : "FAILED")}: {finding}");
    }

    /// <summary>Polls until <paramref name="obstacle"/> returns null, and adds a finding if it never does.</summary>
    public async Task ExpectAsync(string check, Func<Task<string?>> obstacle)
    {
        var limit = KnownFaults.Cover(check, topology) ? KnownFaults.Timeout : sandbox.Timeout;
        if (await sandbox.PollAsync(limit, obstacle) is { } last)
        {
            Add(new Finding(check, last));
        }
    }
}
