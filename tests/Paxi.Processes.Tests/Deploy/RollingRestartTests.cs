using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests.Deploy;

/// <summary>Runs the script against real replicas, with a kubectl that only records evictions.</summary>
public sealed class RollingRestartTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(4);

    [ExtendedFact]
    public async Task With_tls_and_users_pods_are_evicted_only_while_the_others_are_healthy()
    {
        await using var cluster = new ProcessCluster(3);
        var (certificate, key) = ($"{cluster.Directory}/all.pem", $"{cluster.Directory}/all.key");
        await LoopbackCertificate.WriteAsync(certificate, key);
        var plain = await File.ReadAllTextAsync(cluster.ConfigurationFile);
        await File.WriteAllTextAsync(cluster.ConfigurationFile, $$"""
            {{plain.Replace("http://", "https://").Replace("akka.tcp", "akka.ssl.tcp")}}
            paxi.tls { certificate = "{{certificate}}", key = "{{key}}", authority = "{{certificate}}" }
            paxi.access.users.replicas { certificate = operator, may = [replicate] }
            """);
        await StartAsync(cluster);

        Assert.Equal((0, "paxi-0 paxi-1 paxi-2"), await RunAsync(cluster, "https"));

        await cluster.KillAsync(2);
        Assert.Equal((1, "paxi-2"), await RunAsync(cluster, "https"));
        Assert.Equal(0, await PaxiAsync(cluster, "remove", "1.3"));
    }

    [ExtendedFact]
    public async Task The_mounted_configuration_may_have_a_setting_of_the_next_image()
    {
        await using var cluster = new ProcessCluster(3);
        await StartAsync(cluster);
        await File.AppendAllTextAsync(cluster.ConfigurationFile, "paxi.future = on");

        Assert.Equal((0, "paxi-0 paxi-1 paxi-2"), await RunAsync(cluster, "http"));
    }

    private static async Task StartAsync(ProcessCluster cluster)
    {
        var indexes = Enumerable.Range(0, cluster.Count).ToList();
        indexes.ForEach(cluster.Start);
        await cluster.BootstrapAsync();
        foreach (var id in indexes.Select(cluster.Id))
        {
            await cluster.UntilAsync(
                $"{id} is healthy", async () => await PaxiAsync(cluster, "status", "--check", "--id", id) == 0);
        }
    }

    private static async Task<int> PaxiAsync(ProcessCluster cluster, params string[] arguments)
    {
        await using var command = PaxiProcess.Start([.. arguments, "--config", cluster.ConfigurationFile]);
        return await command.ExitStatusAsync(Timeout);
    }

    private static async Task<(int Status, string Evicted)> RunAsync(ProcessCluster cluster, string scheme)
    {
        var evicted = $"{cluster.Directory}/evicted";
        await File.WriteAllTextAsync(evicted, "");
        await using var script = PaxiProcess.StartInScript($$"""
            program=("$@") mounted='{{cluster.ConfigurationFile}}'
            addresses=({{string.Join(' ', cluster.Rest.Select(address => $"{scheme}://{address.Authority}"))}})
            kubectl() {
              case "$*" in
                exec*)
                  local words=("${@:5}")
                  PAXI_AT=${addresses[${2#paxi-}]} "${program[@]}" "${words[@]/\/etc\/paxi\/cluster.hocon/$mounted}" ;;
                create*) grep -o 'paxi-[0-9]' >>'{{evicted}}' ;;
                *eplicas*) echo 3 ;;
                *Ready*) echo 'new True' ;;
                *) echo old ;;
              esac
            }
            set --
            source '{{AppContext.BaseDirectory}}/kubernetes/rolling-restart'
            """);
        return (await script.ExitStatusAsync(Timeout), string.Join(' ', await File.ReadAllLinesAsync(evicted)));
    }
}
