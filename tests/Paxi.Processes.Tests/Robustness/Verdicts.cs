namespace Paxi.Processes.Tests.Robustness;

/// <summary>The findings of one seed.</summary>
internal sealed class Verdicts(Sandbox sandbox)
{
    public List<Finding> Failures { get; } = [];

    public void Add(Finding finding)
    {
        Failures.Add(finding);
        sandbox.Log($"FAILED: {finding}");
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
