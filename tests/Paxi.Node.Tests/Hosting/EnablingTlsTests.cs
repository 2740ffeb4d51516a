using System.Net.Sockets;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Tests.Security;
using Paxi.Node.Hosting;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>A cluster that has grown without TLS is stopped, and then started with it.</summary>
[Trait("Category", "processes")]
public sealed class EnablingTlsTests
{
    [Fact]
    public async Task A_node_that_joined_without_TLS_starts_with_it_before_the_others()
    {
        using var authority = new TestAuthority();
        await using var cluster = new TestCluster(1);
        await cluster.StartAsync(1);
        var (first, files, ports) = (cluster.Settings.Replicas[0], authority.Issue("node"), FreePorts.Take(2));
        var self = new ReplicaAddress(TestCluster.Id(2), first.Remote.WithPort(ports[0]), null);
        var access = cluster.ConfigurationFile + ".access";
        await File.WriteAllTextAsync(access, "paxi.access.anonymous = [read, write]");
        var options = new SettingsOverrides { Data = cluster.Data };
        await RunUntilAsync(self, options, Contact.HttpScheme, () => Task.FromResult(
            cluster.Console.ToString().Contains("1.2 votes:", StringComparison.Ordinal)));
        await cluster.StopAsync(1);
        var rest = new Uri($"http://127.0.0.1:{ports[1]}");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

        await RunUntilAsync(
            self with { Remote = self.Remote.WithProtocol(ReplicaAddresses.Secure), Rest = rest },
            options with { Authority = files.Authority, Certificate = files.Certificate, Key = files.Key },
            Contact.HttpsScheme, ListsSecureAddressAsync);

        async Task<bool> ListsSecureAddressAsync()
        {
            try
            {
                return (await http.GetStringAsync(new Uri(rest, "/members?with=configuration"))).Contains(
                    first.Remote.WithProtocol(ReplicaAddresses.Secure).ToString(), StringComparison.Ordinal);
            }
            catch (Exception fault) when (Polling.IsRequestFailure(fault))
            {
                return false;
            }
        }

        async Task RunUntilAsync(ReplicaAddress node, SettingsOverrides own, string scheme, Func<Task<bool>> isDone)
        {
            using var stop = new CancellationTokenSource();
            var run = NodeHost.RunJoiningAsync(
            node, [], MachineSettings.Load(access, own), [new Contact(scheme, first.Rest!.Host, first.Rest.Port)],
            cluster.Console, stop.Token);
            try
            {
                await cluster.UntilAsync("the node runs", async () => run.IsCompleted || await isDone());
                Assert.False(run.IsCompleted, cluster.Console.ToString());
            }
            finally
            {
                await stop.CancelAsync();
                await run;
            }
        }
    }
}
