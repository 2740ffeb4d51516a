using Akka.Actor;
using CsCheck;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;
using Paxi.Node.Tests.Cli;
using Paxi.Protocols;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Embedded;

/// <summary>A replica reports the nodes that have tried to start with its ID.</summary>
public sealed class IdClaimTests : CommandLineSpec
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [Fact]
    public void A_claim_survives_its_text()
    {
        var claims = Gen.Select(
            Gen.UShort[1, ushort.MaxValue], Gen.UShort[1, ushort.MaxValue], Gen.OneOf("akka.tcp", "akka.ssl.tcp"),
            Gen.OneOf("paxi", "my-Shop_1"), Gen.OneOf("10.0.0.1", "[::1]", "node-1.example"),
            Gen.Int[1, ushort.MaxValue],
            static (zone, node, protocol, system, host, port) =>
                new IdClaim(new ReplicaId(zone, node), new Address(protocol, system, host, port)));

        claims.ForAll(300, static claim => Assert.Equal(claim, IdClaim.Parse(claim.ToText())));
    }

    [Fact]
    public void Any_text_is_no_claim_or_a_printable_one()
    {
        string[] noise = [.. Enumerable.Repeat("", 20), " ", "\n", "\u001b", "é", ".", ":", "@", "[", "99999999999"];
        var texts = Gen.Select(
            Gen.OneOf("claim ", "claim ", "claim", "Claim ", ""), Gen.OneOf("1.1 ", "1.1 ", "0.0 ", "1 ", ""),
            Gen.OneOf("akka.tcp://paxi@", "akka.ssl.tcp://a@", "http://", ""),
            Gen.OneOf("a", "A.b", "7", "[::1]", "-", ""), Gen.OneOf(":1", ":1", ":0", ":65536", ""),
            Gen.OneOf(noise).Array[5],
            static (word, id, scheme, host, port, extra) =>
                word + extra[0] + id + extra[1] + scheme + extra[2] + host + extra[3] + port + extra[4]);
        var parsed = 0;

        texts.ForAll(5_000, text =>
        {
            if (IdClaim.Parse(text) is { } claim)
            {
                parsed++;
                Assert.DoesNotContain(claim.ToText(), char.IsControl);
                Assert.Equal(claim, IdClaim.Parse(claim.ToText()));
            }
        });

        Assert.InRange(parsed, 10, int.MaxValue);
    }

    [Fact]
    public void An_address_is_new_once_and_is_forgotten_after_its_last_claim()
    {
        var now = TimeSpan.Zero;
        var claims = new IdClaims(() => now);
        Assert.True(claims.Note(Node(1)));
        Assert.True(claims.Note(Node(2)));

        now += IdClaims.Lifetime / 2;
        Assert.False(claims.Note(Node(2)));
        now += IdClaims.Lifetime / 2;
        Assert.Equal(Node(2), Assert.Single(claims.Recent));

        now += IdClaims.Lifetime / 2;
        Assert.True(claims.Note(Node(2)));
    }

    [Fact]
    public void The_number_of_addresses_is_limited()
    {
        var claims = new IdClaims(static () => TimeSpan.Zero);

        var added = Enumerable.Range(1, 100).Count(port => claims.Note(Node(port)));

        Assert.Equal((IdClaims.MaxAddresses, IdClaims.MaxAddresses), (added, claims.Recent.Length));
    }

    [Fact]
    public void Claims_are_described_but_not_saved()
    {
        var settings = PaxiSettings.Parse("node", "paxi {}", new() { Zones = 1, Nodes = 1, Data = PathOf("data") });
        var self = settings.Replicas[0];
        var book = new AddressBook(settings, ProtocolList.Find("paxos"), self.Id, null, self.Id);
        book.SetEpoch(new Epoch(1, settings.Ids));
        book.IdClaims = new IdClaims(static () => TimeSpan.Zero);
        book.IdClaims.Note(Node(1));
        var file = new ClusterInfoFile(settings, self, Assert.Fail);
        Directory.CreateDirectory(Path.GetDirectoryName(file.Path)!);

        var received = ClusterInfo.Parse(book.Describe().ToJson())!;
        file.Write(received);

        Assert.Equal(Node(1), Assert.Single(received.IdClaims!.Value));
        Assert.DoesNotContain("claim", File.ReadAllText(file.Path), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Status_names_the_node_of_a_user_with_any_permission()
    {
        await using var shop = new Application(1)
        {
            Name = "paxi",
            Settings = """
                access.token = node
                access.users {
                  node { token = node, may = [replicate] }
                  watcher { token = watcher, may = [monitor] }
                }
                """,
        };
        await shop.StartAsync();
        var token = Write("token", "watcher");
        var settings = PaxiSettings.Parse("caller", shop.Hocon, new SettingsOverrides { TokenFile = token });
        var holder = settings.Replicas[0];
        using var system = SystemConfiguration.Start(
            PaxiClient.SystemName, settings,
            AkkaLog.Off.WithFallback(SystemConfiguration.Client(settings, "127.0.0.1")));
        var roster = (await RosterLookup.FindAsync(system, holder.Remote, s_timeout, default))!;

        roster.Tell(new IdClaim(holder.Id, holder.Remote).ToText());
        roster.Tell(new IdClaim(new ReplicaId(1, 2), Node(2)).ToText());
        roster.Tell("claim nothing");
        roster.Tell(new IdClaim(holder.Id, Node(1)).ToText());

        // The answer shows that the connection has stayed open.
        var info = await RosterLookup.DescribeAsync(roster, s_timeout, default);
        Assert.Equal(Node(1), Assert.Single(info!.IdClaims!.Value));
        var status = $"status --check --timeout 60 --at {shop.At} --token-file {token}";
        var ran = await RunAsync(status);
        Assert.Equal(0, ran.Status);
        Assert.Contains($"a node at {Node(1)} has recently tried to start as 1.1", ran.Out, StringComparison.Ordinal);
        Assert.Equal(
            $$"""[{"id":"1.1","address":"{{Node(1)}}"}]""",
            (await RunAsync($"{status} --json")).Json.GetProperty("id_claims").GetRawText());
    }

    private static Address Node(int port) => new("akka.tcp", "paxi", "twin.invalid", port);
}
