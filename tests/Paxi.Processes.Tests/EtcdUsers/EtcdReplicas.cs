using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>Three replicas with the default settings for clients of etcd, and time for a loaded machine.</summary>
internal sealed class EtcdReplicas : IAsyncDisposable
{
    public EtcdReplicas()
    {
        Endpoints = [.. FreePorts.Take(3).Select(static port => $"http://127.0.0.1:{port}")];
        var addresses = Endpoints.Select(static (url, index) => $"etcd-address.\"1.{index + 1}\" = \"{url}\"");
        Processes = new ProcessCluster(3, string.Join('\n', addresses.Append("client.timeout = 60s")))
        {
            Lifetime = TimeSpan.FromMinutes(20),
        };
    }

    public IReadOnlyList<string> Endpoints { get; }

    public ProcessCluster Processes { get; }

    public async Task StartAsync()
    {
        await Processes.StartAllAsync();
        for (var index = 0; index < Endpoints.Count; index++)
        {
            await UntilListeningAsync(index);
        }
    }

    /// <returns>What the command printed.</returns>
    public async Task<string> RestoreAsync(string snapshot)
    {
        await using var restore = PaxiProcess.Start("restore", snapshot, "--config", Processes.ConfigurationFile);
        Assert.True(await restore.ExitStatusAsync(TimeSpan.FromMinutes(3)) == 0, string.Join('\n', restore.Errors));
        return Assert.Single(restore.Output);
    }

    /// <summary>Kills the leader, runs the action on the other two, and starts that replica again.</summary>
    public Task WithoutLeaderAsync(Func<Task> action) => WithoutLeaderAsync(_ => action());

    /// <param name="action">Receives the index of the killed replica.</param>
    public async Task WithoutLeaderAsync(Func<int, Task> action)
    {
        var leader = await Processes.UntilLeaderAsync();
        await Processes.KillAsync(leader);
        try
        {
            await action(leader);
        }
        finally
        {
            Processes.Start(leader);
            await UntilListeningAsync(leader);
        }
    }

    public ValueTask DisposeAsync() => Processes.DisposeAsync();

    private Task UntilListeningAsync(int index) => Processes.UntilAsync("it listens", () => Task.FromResult(
        Processes[index].Output.Any(static line => line.StartsWith("clients of etcd", StringComparison.Ordinal))));
}
