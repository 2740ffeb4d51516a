using Xunit;

namespace Paxi.Processes.Tests.HostNames;

/// <summary>The program with the operating system's resolver.</summary>
[Trait("Category", "processes")]
public sealed class NameResolutionTests
{
    private const string Server = "server --id 1.1";
    private const string Settings = "paxi { journal = memory, access.anonymous = [read, write] }\n";
    private const string Ready = "ready after";

    [IsolatedTheory]
    [InlineData("127.0.1.1", "also listens at 10.9.0.1:4211", "10.9.0.1:4211 127.0.1.1:4211")]
    [InlineData("127.0.0.1", "db1 resolves to 127.0.0.1 on this machine", "127.0.0.1:4211")]
    public async Task Only_the_address_that_Debian_gives_the_own_name_opens_the_interface_towards_a_peer(
        string own, string warning, string listeners)
    {
        await using var machine = new IsolatedMachine();
        await machine.BootAsync($"{own} db1\n10.9.0.2 db2");
        machine.Write("cluster.hocon", Cluster("db1", "db2"));

        await machine.StartAsync(Server, until: warning);

        Assert.Equal(listeners.Split(' '), await machine.ListenersAsync(4211));
    }

    [IsolatedFact]
    public async Task Replicas_on_one_machine_stay_on_loopback()
    {
        await using var machine = new IsolatedMachine();
        await machine.BootAsync("127.0.1.1 db1");
        machine.Write("cluster.hocon", Cluster("db1", "db1", "10.9.0.1"));

        await machine.StartAsync("up", until: Ready);

        Assert.Equal(["127.0.1.1:4211"], await machine.ListenersAsync(4211));
        Assert.Equal(["127.0.1.1:4212"], await machine.ListenersAsync(4212));
    }

    [IsolatedTheory]
    [InlineData("fd00::1", "")]
    [InlineData("10.9.0.1", "DOTNET_SYSTEM_NET_DISABLEIPV6=1")]
    public async Task The_listening_address_of_the_manifest_serves_a_pod_with_one_address_family(
        string address, string variables)
    {
        await using var machine = new IsolatedMachine();
        await machine.BootAsync($"{address} pod");
        var setting = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "kubernetes", "paxi.yaml"))
            .Single(static line => line.Contains("dot-netty.tcp.hostname", StringComparison.Ordinal));
        machine.Write("cluster.hocon", Cluster("pod") + setting);
        await machine.StartAsync(Server, until: Ready, variables);

        await machine.RunAsync("put key value --timeout 60", status: 0, variables);
    }

    [IsolatedFact]
    public async Task Commands_work_with_a_slow_name_server_and_skip_a_name_without_an_answer()
    {
        await using var machine = new IsolatedMachine();
        await machine.BootAsync("10.9.0.1 db1");
        machine.Write("cluster.hocon", Cluster("db1") + "paxi.algorithm = wpaxos");
        machine.Write("client.hocon", """
            paxi.address { "1.1" = "akka.tcp://paxi@silent:4211", "1.2" = "akka.tcp://paxi@db1:4211" }
            """);
        machine.Write("silent.hocon", Cluster("silent"));
        await machine.StartAsync(Server, until: Ready);

        // The lookup of the silent name takes longer than the test waits for a command.
        machine.Resolve("files dns", "timeout:30 attempts:5");
        await machine.RunAsync("put key value --timeout 60 --config client.hocon");
        var verdict = await machine.RunAsync("status --check --timeout 1 --config silent.hocon", status: 3);
        Assert.Contains("quorum unknown", verdict, StringComparison.Ordinal);

        machine.Resolve("dns files", "timeout:4 attempts:1");
        await Task.WhenAll(
            machine.RunAsync("backup copy --timeout 60"),
            machine.RunAsync("status --check --timeout 60"));
        await machine.RunAsync("members");
    }

    private static string Cluster(params string[] hosts) => Settings + string.Concat(hosts.Select(
        static (host, index) => $"""
            paxi.address."1.{index + 1}" = "akka.tcp://paxi@{host}:{4211 + index}"
            paxi.http-address."1.{index + 1}" = "http://{host}:{8211 + index}"

            """));
}
