using System.Text.RegularExpressions;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>
/// Readiness needs a quorum and a complete copy, which take an unbounded time. So no supervisor may restart an unready
/// replica, or wait for one replica before it starts the next.
/// </summary>
public sealed class ProbeTests
{
    [Fact]
    public void Kubernetes_starts_and_resolves_unready_pods_and_never_restarts_them()
    {
        var manifest = Read("kubernetes/paxi.yaml");
        Assert.Matches(@"(?m)^ +podManagementPolicy: Parallel", manifest);
        Assert.Matches(@"(?m)^ +publishNotReadyAddresses: true", manifest);
        Assert.DoesNotMatch("(liveness|startup)Probe", manifest);
    }

    /// <summary>With parallel starts, a rolling update deletes a pod even while a lower one is not ready.</summary>
    [Fact]
    public void Kubernetes_stops_no_pod_while_another_is_not_ready()
    {
        var manifest = Read("kubernetes/paxi.yaml");
        Assert.Matches(@"(?m)^ +type: OnDelete", manifest);
        Assert.Matches(@"(?m)^ +rollingUpdate: null", manifest);
        Assert.Matches(@"(?m)^ +maxUnavailable: 1\b", manifest);
        Assert.DoesNotContain("AlwaysAllow", manifest, StringComparison.Ordinal);
    }

    /// <summary>Those pods pass <c>--join</c>, so with seed nodes in their file they would need a ready pod.</summary>
    [Fact]
    public void Kubernetes_keeps_the_file_with_which_pods_of_the_previous_release_restart()
    {
        var manifest = Read("kubernetes/paxi.yaml");
        var name = Regex.Match(manifest, @"(?s)kind: ConfigMap.*?\n  name: (\S+)").Groups[1].Value;
        Assert.NotEqual("paxi", name);
        Assert.Contains($"configMap: {{name: {name}}}", manifest, StringComparison.Ordinal);
    }

    /// <summary>Without users, a caller of the replicas' port can do anything.</summary>
    [Fact]
    public void Kubernetes_admits_clients_only_to_the_ports_without_administration() => Assert.Matches(
        @"paxi-client: ""true""\s+ports:\s+- \{port: rest\}\s+- \{port: etcd\}\s+---", Read("kubernetes/paxi.yaml"));

    [Fact]
    public void Systemd_waits_without_a_limit_and_does_not_hold_up_the_boot()
    {
        var unit = Read("paxi@.service");
        Assert.Matches("(?m)^TimeoutStartSec=infinity", unit);
        Assert.Matches("(?m)^DefaultDependencies=no", unit);
        Assert.DoesNotMatch("(?m)^WatchdogSec", unit);
    }

    private static string Read(string file) =>
        File.ReadAllText(Path.Combine(SourceProject.Folder("Paxi.Node"), "..", "..", "deploy", file));
}
