using System.Net;
using System.Net.Sockets;
using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Node.Cli;
using Paxi.Node.HttpCommon;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary><c>--at</c> and <c>--join</c> where no replica hands out anything.</summary>
public sealed class AtTests : CommandLineSpec
{
    [Theory]
    [InlineData("a:1", null, "no address", true)]
    [InlineData(null, "file", "a:1", false)]
    [InlineData(null, null, "a:1", true)]
    [InlineData(null, null, "", false)]
    [InlineData(null, null, null, false)]
    public void Options_go_before_the_variable_and_that_before_the_directory(string? at, string? config, string? variable, bool asks) =>
        Assert.Equal(asks, AtOption.Choose(at, config, variable) is not null);

    [Theory]
    [InlineData("get k --at a:1 --config f", "cannot be used together")]
    [InlineData("remove 1.1 --at a", "--at a: it must be HOST:PORT")]
    [InlineData("server --id 4.1 --address a:1", "--address needs --join")]
    [InlineData("server --id 4.1 --with 4.2", "--with needs --address")]
    [InlineData("server --id 4.1 --join a:1", "--address HOST:PORT")]
    [InlineData("server --id 4.1 --join a:1 --address http://b:1", "it must be HOST:PORT or akka.tcp")]
    [InlineData("server --id 4.1 --join a:1 --address b:1 --with 4", "--with must be a comma-separated list")]
    public async Task Wrong_usage(string line, string part) =>
        Assert.Contains(part, await ErrorOfAsync(line.Split(' ')), StringComparison.Ordinal);

    [Fact]
    public async Task Nobody_there_is_a_failure()
    {
        using var deaf = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        deaf.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var ran = await RunAsync($"put k v --json --at {deaf.LocalEndPoint}");
        Assert.Equal((1, "failed"), (ran.Status, ran.Json.GetProperty("outcome").GetString()));
        Assert.StartsWith($"paxi put: --at {deaf.LocalEndPoint}: no replica answers there", ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_forwarded_port_serves_the_store_but_no_REST_commands()
    {
        var inside = FreePorts.Take(1)[0];
        await using var cluster = new TestCluster(1, "journal = memory", $"akka.remote.dot-netty.tcp.port = {inside}");
        await cluster.StartAsync(1);
        var at = $"127.0.0.1:{inside}";

        Assert.Equal(0, (await RunAsync($"put k v --timeout 100 --at {at}")).Status);

        var backup = Path.Combine(cluster.Directory, "keys.backup");
        Assert.Equal(0, (await RunAsync($"backup {backup} --timeout 100 --at {at}")).Status);
        var restored = await RunAsync($"restore {backup} --overwrite --timeout 100 --at {at}");
        Assert.Equal(("", 0), (restored.Error, restored.Status));

        await using var access = new ClusterAccess(cluster.Settings) { IsForwarded = true };
        Assert.Throws<ConfigurationException>(() => access.Admin);

        // A joining replica needs the advertised address.
        var discovery = AtOption.Choose(at, null, null, TimeSpan.FromSeconds(100))!;
        var error = await Assert.ThrowsAsync<NoAnswerException>(() => discovery.AskAsync(CancellationToken.None));
        Assert.Contains(
            $"advertises {cluster.Settings.Replicas[0].Remote}; that address cannot be reached", error.Message,
            StringComparison.Ordinal);

        // Another cluster at the advertised address is ignored.
        await using var other = new TestCluster(
            1, "journal = memory", $"akka.remote.dot-netty.tcp.port = {cluster.Settings.Replicas[0].Remote.Port}");
        await other.StartAsync(1);
        var read = await RunAsync($"get k --json --timeout 100 --at {at}");
        Assert.Equal("v", read.Json.GetProperty("value").GetString());
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_restore_into_wpaxos_through_a_forwarded_port_fails_because_fences_could_repeat()
    {
        var inside = FreePorts.Take(1)[0];
        await using var source = new TestCluster(1, "journal = memory");
        await using var cluster = new TestCluster(
            1, "algorithm = wpaxos, journal = memory", $"akka.remote.dot-netty.tcp.port = {inside}");
        await Task.WhenAll(source.StartAsync(1), cluster.StartAsync(1));
        var (from, backup) = ($"--timeout 100 --at 127.0.0.1:{source.Settings.Replicas[0].Remote.Port}", PathOf("b"));
        Assert.Equal(0, (await RunAsync($"put k v {from}")).Status);
        Assert.Equal(0, (await RunAsync($"backup {backup} {from}")).Status);

        var restored = await RunAsync($"restore {backup} --overwrite --timeout 100 --at 127.0.0.1:{inside}");

        Assert.Matches("^1 .*without effect: .*cannot be raised", $"{restored.Status} {restored.Error}");
        Assert.Equal("", (await RunAsync($"get k --timeout 100 --at 127.0.0.1:{inside}")).Out);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_backup_of_wpaxos_through_a_forwarded_port_has_the_floors()
    {
        var inside = FreePorts.Take(1)[0];
        await using var cluster = new TestCluster(
            1,
            "algorithm = wpaxos, journal = memory, "
                + "access { token = right, users.node { token = right, may = [replicate] } }",
            $"akka.remote.dot-netty.tcp.port = {inside}");
        await cluster.StartAsync(1);
        var at = $"--timeout 100 --at 127.0.0.1:{inside} --token-file {Write("token", "right")}";
        Assert.Equal(0, (await RunAsync($"put k v {at}")).Status);

        var saved = await RunAsync($"backup {PathOf("b")} --consistency per-key {at}");

        Assert.Equal((0, ""), (saved.Status, saved.Error));
        Assert.Contains("saved with grid", (await RunAsync("restore", PathOf("b"), "--verify")).Out);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_wrong_token_is_reported_through_a_forwarded_port()
    {
        var inside = FreePorts.Take(1)[0];
        await using var cluster = new TestCluster(
            1, "journal = memory, access { token = right, users.node { token = right, may = [replicate] } }",
            $"akka.remote.dot-netty.tcp.port = {inside}");
        await cluster.StartAsync(1);
        await File.WriteAllTextAsync(PathOf("token"), "wrong");

        var ran = await RunAsync(
            ["get", "k", "--timeout", "100", "--at", $"127.0.0.1:{inside}", "--token-file", PathOf("token")]);

        Assert.Equal(1, ran.Status);
        Assert.Contains("the token matches no user", ran.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "SSH-2.0-Other\r\n", "not a Paxi node")]
    [InlineData("http://", "SSH-2.0-Other\r\n", "not a Paxi node")]
    [InlineData("http://", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}", "not a Paxi node")]
    [InlineData("http://", "HTTP/1.1 200 OK\r\nContent-Length: 9999999\r\n\r\n", "not a Paxi node")]
    [InlineData("http://", "HTTP/1.1 302 Found\r\nLocation: /\r\nContent-Length: 0\r\n\r\n", "not a Paxi node")]
    public async Task Another_server_is_a_wrong_address(string scheme, string answer, string part)
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var error = ErrorOfAsync("get", "k", "--timeout", "100", "--at", $"{scheme}{server.LocalEndpoint}");
        using var asker = await AcceptAsync(server, error);
        await asker.ReceiveAsync(new byte[1024]);
        await asker.SendAsync(Encoding.ASCII.GetBytes(answer));
        Assert.Contains(part, await error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ctrl_C_ends_the_waiting_and_nothing_is_written()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        using var interrupt = new CancellationTokenSource();
        silent.Start();
        var context = new CliContext(Stream.Null, TextWriter.Null, Stream.Null, false, () => 80) { OpenCluster = _ => Cluster };
        var status = PaxiCommandLine.RunAsync(
            ["server", "--id", "4.1", "--join", $"{silent.LocalEndpoint}", "--address", $"127.0.0.1:{FreePorts.Take(1)[0]}", "--data", PathOf("data")],
            context, interrupt.Token);
        using var asker = await AcceptAsync(silent, status);

        await interrupt.CancelAsync();

        Assert.Equal(130, await status);
        Assert.False(Directory.Exists(PathOf("data")));
    }

    private static async Task<Socket> AcceptAsync(TcpListener server, Task verb)
    {
        var accepted = server.AcceptSocketAsync();
        Assert.Same(accepted, await Task.WhenAny(accepted, verb));
        return await accepted;
    }
}
