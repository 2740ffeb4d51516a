using System.Collections.Concurrent;
using Paxi.Integrations.Tests;
using Paxi.Node.Tests.Cli;
using Xunit;

namespace Paxi.Node.Tests.Embedded;

/// <summary>The <c>paxi</c> command administers replicas with a custom state machine, but finds no keys.</summary>
[Trait("Category", "processes")]
public sealed class CustomMachineCommandTests : CommandLineSpec
{
    private readonly ConcurrentQueue<string> _foreign = new();

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task Each_command_works_or_fails_with_the_reason(string protocol)
    {
        await using var shop = new Application(1)
        {
            Protocol = protocol,
            StateMachine = () => new WatchfulMachine(_foreign),
        };
        await shop.StartAsync();
        await shop.Client.InvokeAsync(WatchfulMachine.Own);
        var keys = Write("keys", BackupOriginTests.Sample);
        string[] working = ["status", "status --check", "members", "upgrade", "upgrade finish", "bootstrap"];
        string[] forKeys =
        [
            "get k", "get k --read any", "get k --prefix", "put k v", "put k v --ttl 60", "delete k",
            "delete k --prefix", "cas k v w", "add k", "watch k", "lock k", "lease grant 60", "lease list",
            "compact 1", "retention", "bump-revision", "quota", "quota 64m", "export", $"import {keys}",
            $"backup {PathOf("backup")}", $"restore {keys}", "shell",
        ];
        (string Line, bool Works, string Says)[] cases =
        [
            .. working.Select(static line => (line, true, "")),
            .. forKeys.Select(static line => (line, false, "state machine")),
            ("owner count", true, "1.1"),
            ("history k", false, "needs a REST port"),
            ("consensus k", false, "needs a REST port"),
        ];
        Input = "put k v\n"u8.ToArray();

        var wrong = new List<string>();
        foreach (var (line, works, says) in cases)
        {
            var ran = await RunAsync($"{line} --at {shop.At}").WaitAsync(Eventually.WaitTimeout);
            if ((ran.Status == 0) != works || !(ran.Out + ran.Error).Contains(says, StringComparison.Ordinal))
            {
                wrong.Add($"paxi {line} ended with {ran.Status}: {ran.Out}{ran.Error}");
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.Equal([2], (await shop.Client.InvokeAsync(WatchfulMachine.Own)).ToArray());
        Assert.Empty(_foreign);
    }
}
