using Paxi.Tests;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Copies of all machines boot with the same host names and other IP addresses, as in a restore drill. The names still
/// lead to the originals, which must refuse the clones and name them.
/// </summary>
internal sealed class Clones() : ClusterEvent("clones of all machines")
{
    private readonly List<PaxiProcess> _processes = [];

    public override async Task BeginAsync(Round round)
    {
        var (cluster, sandbox) = (round.Cluster, round.Sandbox);
        if (sandbox.Network.Router is null)
        {
            sandbox.Log("no clones start, because they would need the ports of their originals");
            return;
        }

        var file = sandbox.PathOf("clone.hocon");
        var settings = await File.ReadAllTextAsync(cluster.ServerFile);
        await File.WriteAllLinesAsync(file, [settings, "akka.remote.dot-netty.tcp.hostname = 0.0.0.0"]);
        var hosts = new Dictionary<Replica, Host>();
        foreach (var replica in cluster.Listed)
        {
            var (name, data) = ($"{replica.Id}-clone", sandbox.NewDataDirectory());
            replica.Process.Pause();
            await ExternalProgram.RunAsync("cp", "-R", Path.Combine(replica.Machine.Data, replica.Id), data);
            replica.Process.Resume();
            hosts[replica] = sandbox.Network.AddHost(name);
            string[] arguments = ["server", "--id", replica.Id, "--data", data, "--config", file];
            var variables = SeedNodeFile.Variables(sandbox, replica.Id, replica.Machine);
            _processes.Add(sandbox.Start(name, [.. arguments, "--log-time", "always"], hosts[replica], variables));
        }

        foreach (var (original, host) in hosts)
        {
            var line = $"second process with the ID {original.Id} at akka.tcp://paxi@{sandbox.Network.IpOf(host)}:";
            await sandbox.UntilAsync($"the other voters name the clone of {original.Id}", () =>
                Task.FromResult(cluster.Listed.All(voter => voter == original || voter.HasLogged(line))));
        }
    }

    public override Task EndAsync(Round round) => Task.WhenAll(_processes.Select(process => process.KillAsync()));
}
