using System.Collections.Immutable;
using System.Text.Json;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>The programs load this assembly, whose only public protocol is <see cref="OutsideProtocol"/>.</summary>
public sealed class OutsideProtocolTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);
    private static readonly string Dll = typeof(OutsideProtocol).Assembly.Location;
    private static readonly string[] Short = ["--seconds", "0.5", "--warm-up", "0", "--clients", "1", "--json"];

    [Fact]
    public async Task A_replica_serves_clients_that_do_not_know_its_protocol()
    {
        await using var cluster = new ProcessCluster(1, "protocol.outside.answer = 42", algorithm: "outside");
        cluster.StartWith(0, "--protocol", Dll);
        await cluster.BootstrapAsync();
        await cluster.UntilLeaderAsync();

        await cluster.PutAsync(0, "key", "value");
        var status = await OutputOfAsync(PaxiProcess.Start("status", "--config", cluster.ConfigurationFile));
        var run = await OutputOfAsync(PaxiProcess.StartBench(
            ["run", "--config", cluster.ConfigurationFile, "--out", Path.Combine(cluster.Directory, "out"), .. Short]));

        Assert.Equal("value", await cluster.GetAsync(0, "/key"));
        Assert.Contains("outside", status, StringComparison.Ordinal);
        Assert.Equal("outside", JsonDocument.Parse(run).RootElement.GetProperty("algorithm").GetString());
    }

    [ExtendedFact]
    public async Task The_benchmark_hands_the_file_to_its_replicas()
    {
        var folder = Directory.CreateTempSubdirectory("paxi-outside-");
        try
        {
            var compared = await OutputOfAsync(PaxiProcess.StartBench(
            [
                "compare", "paxos", "outside", "--protocol", Dll, "--set", "paxi.protocol.outside.answer = 42",
                "--turns", "1", "--nodes", "1", "--out", folder.FullName, .. Short,
            ]));

            var runs = JsonDocument.Parse(compared).RootElement.GetProperty("candidates").EnumerateArray()
                .Select(static candidate => candidate.GetProperty("runs")[0].GetProperty("algorithm").GetString());
            Assert.Equal(["paxos", "outside"], runs);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<string> OutputOfAsync(PaxiProcess started)
    {
        await using var process = started;
        Assert.True(await process.ExitStatusAsync(Timeout) == 0, string.Join('\n', process.Errors));
        return string.Join('\n', process.Output);
    }
}

/// <summary>Paxos under another name, with a setting of its own and a dependency that the programs lack.</summary>
public sealed class OutsideProtocol : IProtocol
{
    private readonly IProtocol _paxos = ProtocolList.Find("paxos");

    public string Name => "outside";

    public ProtocolSettings Settings { get; } = new("outside", "answer = 1");

    public ProtocolPromises Promises => _paxos.Promises;

    public IReadOnlyList<RoleDefinition> Roles => _paxos.Roles;

    public string ProposerRole => _paxos.ProposerRole;

    public bool ProposesAnywhere => false;

    public string ReaderRole => _paxos.ReaderRole;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        _paxos.CreateQuorums(members, settings);

    public void RegisterMessages(WireRegistry registry) => _paxos.RegisterMessages(registry);

    public void Validate(ReplicaContext context) => Assert.Equal(42, Settings.In(context.Settings).GetInt("answer"));
}
