using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Dispatch.SysMsg;
using Akka.Serialization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Actors.Tests.Security;

/// <summary>One replica with TLS and rules of access.</summary>
public sealed class RuledReplica : IAsyncLifetime
{
    public const string Rules = """
        paxi.admin = on
        paxi.epochs.changes = on
        paxi.access {
          token = of-replicas
          users {
            replicas { token = of-replicas, may = [replicate] }
            reader { certificate = reader, token = of-reader, may = [read] }
            writer { token = of-writer, may = [read, write] }
            feeder { token = of-feeder, may = [write] }
            operator { token = of-operator, may = [read, members, faults] }
            admin { token = of-admin, may = [read, write, members] }
          }
        }
        """;

    internal TestAuthority Authority { get; } = new();

    internal SecureNode Node { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Node = new SecureNode(Authority.Issue("replica"), Rules).WithReplica();
        await PaxiExtension.Get(Node.System).Client.SendAsync(
            new Set("k", new byte[] { 1 }) { Timeout = SecureNode.WaitTimeout });
    }

    public async Task DisposeAsync()
    {
        await Node.DisposeAsync();
        Authority.Dispose();
    }
}

/// <summary>What callers get done on Akka.Remote, and what they do not, however they ask.</summary>
[Trait("Category", "medium")]
public sealed class PermissionsTests(RuledReplica replica) : IClassFixture<RuledReplica>
{
    private const string Own = "akka.ssl.tcp://somebody@127.0.0.1:1";

    private SecureNode Node => replica.Node;

    private TestAuthority Authority => replica.Authority;

    [Fact]
    public async Task A_reader_may_scan_and_so_begin_revisions_but_neither_write_nor_keep_a_lease()
    {
        await using var client = Node.Connect(Authority.Issue("reader"), "");
        Scan scan = new(KeyRange.Of("k"));
        Put put = new("k", default);
        Conditional reading = new([Condition.Present("k")], [scan], []);
        foreach (var read in (StoreCommand[])[scan, reading, new ReadChanges([KeyRange.All], 0), new ListLeases(),
            new GetStoreStatus()])
        {
            Assert.Null((await client.SendAsync(read with { Timeout = SecureNode.WaitTimeout })).Error);
        }

        StoreCommand[] writes =
        [
            put, reading with { Else = [put] }, new DeleteRange(KeyRange.All), new Compact(1),
            new GrantLease(TimeSpan.FromSeconds(5)), new RenewLeases([1]), new RevokeLease(1),
        ];
        foreach (var write in writes)
        {
            var reply = await client.SendAsync(write with { Timeout = SecureNode.WaitTimeout });
            Assert.Contains("reader lacks the permission write", reply.Error, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    [Trait("Category", "processes")]
    public async Task Watches_and_scans_need_the_permission_to_read_and_no_other(string protocol)
    {
        using var timeout = new CancellationTokenSource(SecureNode.WaitTimeout);
        await using var node = new SecureNode(Authority.Issue("replica"), RuledReplica.Rules).WithReplica(protocol);
        await using var reader = node.Connect(Authority.Issue("any"), "of-reader");
        await using var feeder = node.Connect(Authority.Issue("any"), "of-feeder");
        var (range, token) = (KeyRange.Prefix("a/"), timeout.Token);

        await using var watch = reader.WatchBatchesAsync(range, new WatchOptions(), token).GetAsyncEnumerator(token);
        Assert.True(await watch.MoveNextAsync());
        Assert.Null((await PaxiExtension.Get(node.System).Client.SendAsync(new Set("a/1", new byte[1]))).Error);
        Assert.True(await watch.MoveNextAsync());
        Assert.Equal("a/1", Assert.Single(watch.Current.Changes).Key);
        Assert.Equal("a/1", Assert.Single((await reader.ScanPageAsync(new Scan(range), token)).Entries).Key);

        // A watch that is refused falls back to other reads, so its own commands are also sent one by one.
        StoreCommand[] commands =
        [
            WatchHold.Of(new ReadChanges([range], 0), WatchHold.AtOnce),
            protocol == "paxos" ? new Scan(range) : new ScanKeys(range) { Mode = ReadMode.Any },
        ];
        foreach (var command in commands)
        {
            Assert.Null((await reader.SendAsync(command)).Error);
            Assert.StartsWith("denied: feeder", (await feeder.SendAsync(command)).Error, StringComparison.Ordinal);
        }

        await using var denied = feeder.WatchBatchesAsync(range, new WatchOptions(), token).GetAsyncEnumerator(token);
        var failure = await Assert.ThrowsAnyAsync<PaxiFailedException>(async () => await denied.MoveNextAsync());
        Assert.Contains("denied: feeder", failure.Message, StringComparison.Ordinal);
        failure = await Assert.ThrowsAnyAsync<PaxiFailedException>(() => feeder.ScanPageAsync(new Scan(range), token));
        Assert.Contains("denied: feeder", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_a_writer_who_may_change_the_members_changes_the_retention_or_bumps_the_revision()
    {
        await using var writer = Node.Connect(Authority.Issue("any"), "of-writer");
        await using var admin = Node.Connect(Authority.Issue("any"), "of-admin");
        StoreCommand[] changes =
        [
            new SetRetention { MaxVersions = 16 }, new BumpRevision(0), new RestoreEntries(1, []),
            new RestoreEntries(1, [new StoreEntry("\udcff", default, 1, 1, 1, 0)]),
        ];
        foreach (var change in changes)
        {
            var command = change with { Timeout = SecureNode.WaitTimeout };
            var (denied, other) = (writer.SendAsync(command), writer.SendAsync(new Set("beside", default)));
            Assert.Contains("writer lacks the permission members", (await denied).Error, StringComparison.Ordinal);
            Assert.Null((await other).Error);
            Assert.Null((await admin.SendAsync(command)).Error);
        }

        Assert.Null((await writer.SendAsync(new GetRetention { Timeout = SecureNode.WaitTimeout })).Error);
    }

    [Theory]
    [InlineData("reader", "", null, "reader lacks the permission write")]
    [InlineData("any", "of-reader", null, "reader lacks the permission write")]
    [InlineData("any", "of-writer", null, null)]
    [InlineData("any", "of-feeder", "feeder lacks the permission read", "feeder lacks the permission read")]
    [InlineData("any", "", "anonymous lacks the permission read;", "anonymous lacks the permission read;")]
    [InlineData("reader", "wrong", "the token matches no user", "the token matches no user")]
    public async Task Each_command_is_done_or_has_failed_by_the_callers_rights(
        string certificate, string token, string? ofReads, string? ofWrites)
    {
        await using var client = Node.Connect(Authority.Issue(certificate), token);
        var key = $"{certificate}-{token}";
        // Together, so that blocks hold both.
        Command[] commands =
        [
            .. Enumerable.Range(0, 20).SelectMany(_ => new Command[] { new Set(key, new byte[1]), new Get("k") }),
            new Get("k") { Mode = ReadMode.Any }, new Transact([new Get("k"), new Delete(key + "2")]),
        ];
        foreach (var (command, reply)
            in commands.Zip(await Task.WhenAll(commands.Select(command => client.SendAsync(command)))))
        {
            var denial = command is Get ? ofReads : ofWrites;
            Assert.Equal(denial is null ? Outcome.Done : Outcome.Failed, reply.Outcome);
            Assert.StartsWith(denial is null ? "" : $"denied: {denial}", reply.Error ?? "", StringComparison.Ordinal);
        }

        Assert.Equal(ofWrites is null, await HasAsync(key));
    }

    [Theory]
    [InlineData(ReadMode.Log)]
    [InlineData(ReadMode.Any)]
    public async Task A_write_marked_as_read_only_still_needs_the_write_permission(ReadMode mode)
    {
        await using var client = Node.Connect(Authority.Issue("reader"));
        var (write, read) = (Body(new Set("claimed", new byte[1])), Body(new GetSiblings("k")));
        byte[] asSiblings = [.. read.AsSpan(0, read.Length - Body(new Get("k")).Length), .. write];
        foreach (var body in (byte[][])[write, Continuation.Join([1], write), asSiblings])
        {
            var reply = await client.SendAsync(new Invoke(body, IsReadOnly: true) { Mode = mode });
            Assert.Equal((Outcome.Failed, true),
                (reply.Outcome, reply.Error!.Contains("lacks the permission write", StringComparison.Ordinal)));
        }

        Assert.DoesNotContain(
            "denied", (await client.SendAsync(new GetSiblings("k"))).Error ?? "", StringComparison.Ordinal);
        Assert.False(await HasAsync("claimed"));
    }

    [Theory]
    [InlineData("envelope")]
    [InlineData("cluster")]
    [InlineData("poison")]
    [InlineData("poison in a selection")]
    [InlineData("poison in Identify")]
    [InlineData("system")]
    [InlineData("sequence")]
    [InlineData("reply")]
    [InlineData("the protocol's session")]
    [InlineData("another's actor")]
    [InlineData("wildcard")]
    public async Task A_client_that_sends_a_forbidden_message_is_disconnected(string what)
    {
        using var peer = await DialAsync("of-writer");
        var (links, root, before) = ($"{Node.Address}/user/links", $"{Node.Address}/", Node.Refusals);
        var own = BatchWriter.Block(Batch.OwnSession, 1, [(1, Body(new Get("k")))]);
        await peer.SendAsync((what switch
        {
            "envelope" =>
                new AkkaMessage(links, new AkkaPayload(new byte[16], PaxiSerializer.FixedIdentifier, "E"), ""),
            "cluster" => new AkkaMessage(links, new AkkaPayload(default, 5, "IJ"), ""),
            "poison" => Message(links, PoisonPill.Instance),
            "poison in a selection" => Message(root, new ActorSelectionMessage(
                PoisonPill.Instance, [new SelectChildName("user"), new SelectChildName("links")])),
            "poison in Identify" => Message(links, new Identify(PoisonPill.Instance)),
            "system" => Message(links, new Terminate()),
            "sequence" => Message(links, StatusRequest.Instance) with { Sequence = 0 },
            "reply" => Message(links, new ClientInterrupted(1)),
            "the protocol's session" => Message(links, new ClientRequests(Batch.OwnSession, 1, ReadMode.Log, own)),
            "another's actor" => Message($"{Node.Address}/user/links/../shop", new Identify(1)),
            _ => Message(root,
                new ActorSelectionMessage(new Identify(1), [new SelectChildName("user"), new SelectChildPattern("*")])),
        }).ToFrame());
        Assert.Null(await peer.ReadMessageAsync());
        Assert.Equal(before + 1, Node.Refusals);
        Assert.True(await HasAsync("k"));
    }

    [Theory]
    [InlineData("of-writer", false)]
    [InlineData("of-operator", true)]
    public async Task Questions_to_the_replica_need_their_rights(string token, bool may)
    {
        using var peer = await DialAsync(token);
        var path = $"{Node.Address}/user/replica";
        await peer.SendAsync(
            Message(path, new ChangeMembers(Array.Empty<ReplicaId>(), new ReplicaId[] { new(7, 7) })).ToFrame());
        var ended = Assert.IsType<ChangeEnded>(await AnswerAsync(peer));
        Assert.Equal(may, !ended.Error!.Contains("writer lacks the permission members", StringComparison.Ordinal));

        await peer.SendAsync(
            Message(path, new InjectFault(new DropFault(new ReplicaId(7, 7), TimeSpan.FromMilliseconds(1)))).ToFrame());
        await peer.SendAsync(Message(path, EpochRequest.Instance).ToFrame());
        Assert.IsType(may ? typeof(FaultInjected) : typeof(EpochView), await AnswerAsync(peer));
    }

    [Fact]
    public async Task Permissions_for_keys_grant_nothing_in_a_custom_state_machine()
    {
        const string Rules = "paxi.access.users.shop { token = t, keys = [{ key = k, may = [read, write] }] }";
        await using var node = new SecureNode(null, Rules).WithReplica(machine: () => new StateMachines.Diary());
        await using var client = node.Connect(null, "t");
        Assert.StartsWith("denied: shop", (await client.SendAsync(new Get("k"))).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reader_may_probe_a_custom_state_machine_and_learns_why_a_get_fails()
    {
        const string Rules = "paxi.access.users.shop { token = t, may = [read] }";
        await using var node = new SecureNode(null, Rules).WithReplica(machine: () => new StateMachines.Diary());
        await using var client = node.Connect(null, "t");
        Assert.Null((await client.SendAsync(new Get("paxi/health"))).Error);
        Assert.EndsWith("the key-value store", (await client.SendAsync(new Get("k"))).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_needs_the_right_to_read()
    {
        using var peer = await DialAsync("of-feeder");
        var path = $"{Node.Address}/user/replica";
        var before = Node.Refusals;
        await peer.SendAsync(Message(path, StatusRequest.Instance).ToFrame());
        await peer.SendAsync(Message(path, new Identify(null)).ToFrame());
        Assert.IsType<ActorIdentity>(await AnswerAsync(peer));
        Assert.Equal(before + 1, Node.Refusals);
    }

    /// <summary>
    /// Neither by its handshake nor as a sender: what is for that replica goes there, and the caller's answers to the
    /// caller.
    /// </summary>
    [Fact]
    public async Task A_caller_cannot_take_a_replicas_address()
    {
        using var listener = Listen(out var port);
        var theirs = $"akka.ssl.tcp://paxi@127.0.0.1:{port}";
        using var caller = await RawPeer.DialAsync(Node.Ports[0], Authority.Issue("reader"));
        Assert.NotNull(await caller.GreetAsync("paxi", port));
        var question =
            Message($"{Node.Address}/user/replica", EpochRequest.Instance) with { Sender = $"{theirs}/user/links" };
        await caller.SendAsync(question.ToFrame());
        Assert.IsType<EpochView>(await AnswerAsync(caller));

        Node.System.ActorSelection($"{theirs}/user/links").Tell("for the replica");
        using var real = await RawPeer.AcceptAsync(listener, Authority.Issue("replica"));
        Assert.Equal("of-replicas", AkkaHandshake.Find(await real.ReadAsync())!.Value.Cookie);
        await real.SendAsync(new AkkaHandshake(new Address("ssl.tcp", "paxi", "127.0.0.1", port), 8, "").ToFrame());
        Assert.Equal("for the replica", Assert.IsType<ActorSelectionMessage>(await AnswerAsync(real)).Message);
        await caller.SendAsync(question.ToFrame());
        Assert.IsType<EpochView>(await AnswerAsync(caller));
    }

    [Fact]
    public async Task A_reader_that_listens_at_a_replicas_address_gets_nothing()
    {
        using var listener = Listen(out var port);
        Node.System.ActorSelection($"akka.ssl.tcp://paxi@127.0.0.1:{port}/user/links").Tell("for the replica");
        using var squatter = await RawPeer.AcceptAsync(listener, Authority.Issue("reader"));
        Assert.Null(await squatter.ReadAsync());
        await Node.SaysAsync("its certificate CN=reader matches no user with the permission replicate");
    }

    [Fact]
    public async Task A_dialled_peer_that_is_not_a_replica_gets_no_token_and_only_its_own_permissions()
    {
        using var listener = Listen(out var port);
        Node.System.ActorSelection($"akka.ssl.tcp://somebody@127.0.0.1:{port}/user/client").Tell("hello");
        using var dialled = await RawPeer.AcceptAsync(listener, Authority.Issue("reader"));
        Assert.Equal("", AkkaHandshake.Find(await dialled.ReadAsync())!.Value.Cookie);
        await dialled.SendAsync(
            new AkkaHandshake(new Address("ssl.tcp", "somebody", "127.0.0.1", port), 8, "").ToFrame());
        Assert.IsType<ActorSelectionMessage>(await AnswerAsync(dialled));

        var write = new ClientRequests(
            5, 1, ReadMode.Log, BatchWriter.Block(5, 1, [(1, Body(new Set("dialled", new byte[1])))]));
        await dialled.SendAsync(Message($"{Node.Address}/user/links", write).ToFrame());
        Assert.True(Denials.IsDenial(Assert.IsType<ClientReplies>(await AnswerAsync(dialled)), CommandStatus.Refused));
        await dialled.SendAsync(Message($"{Node.Address}/user/links", PoisonPill.Instance).ToFrame());
        Assert.Null(await dialled.ReadMessageAsync());
    }

    [Fact]
    public async Task A_client_takes_no_connection_of_somebody_who_claims_to_be_a_replica()
    {
        var port = FreePorts.Take(1)[0];
        await using var client =
            Node.Connect(Authority.Issue("any"), "of-writer", $"akka.remote.dot-netty.tcp.port = {port}");
        Assert.Equal(Outcome.Done, (await client.SendAsync(new Get("k"))).Outcome);
        using var impostor = await RawPeer.DialAsync(port, Authority.Issue("reader"));
        Assert.Null(await impostor.GreetAsync("paxi", Node.Ports[0]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "processes")]
    public async Task Replicas_know_each_other_by_token_or_by_certificate(bool byCertificate)
    {
        var rules = !byCertificate ? RuledReplica.Rules
            : "paxi.access.users { replicas { certificate = replica, may = [replicate] }\n "
                + "writer { token = of-writer, may = [read, write] } }";
        var ports = FreePorts.Take(2).ToArray();
        await using var first = new SecureNode(Files("replica"), rules, ports).WithReplica();
        await using var second = new SecureNode(Files("replica"), rules, ports, 1).WithReplica();
        await using var client = first.Connect(Files("any"), "of-writer");
        Assert.Equal(Outcome.Done, (await client.SendAsync(new Set("k", new byte[1 << 20]))).Outcome);
        Assert.Equal(1 << 20, (await client.SendAsync(new Get("k"))).Value!.Value.Length);
        Assert.Equal(0, first.Refusals + second.Refusals);

        PaxiTlsOptions? Files(string name) => byCertificate ? Authority.Issue(name) : null;
    }

    [Fact]
    public async Task An_embedded_replica_without_users_fails_in_a_cluster_that_has_them()
    {
        const string Token = "paxi.access.token = peer\n";
        var ports = FreePorts.Take(2).ToArray();
        await using var first = new SecureNode(
            null, Token + "paxi.access.users.replicas { token = peer, may = [replicate] }", ports).WithReplica();
        await using var open = new SecureNode(null, Token, ports, 1).WithReplica();

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(
            () => PaxiExtension.Get(open.System).WhenReadyAsync().WaitAsync(SecureNode.WaitTimeout));
        Assert.Contains("has no users", failure.Message, StringComparison.Ordinal);
    }

    private static byte[] Body(Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return writer.ToArray();
    }

    private static TcpListener Listen(out int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        port = ((IPEndPoint)listener.LocalEndpoint).Port;
        return listener;
    }

    private async Task<bool> HasAsync(string key)
    {
        var reply = await PaxiExtension.Get(Node.System).Client.SendAsync(new Get(key));
        Assert.Equal(Outcome.Done, reply.Outcome);
        return reply.Value is not null;
    }

    private async Task<RawPeer> DialAsync(string token)
    {
        var peer = await RawPeer.DialAsync(Node.Ports[0], Authority.Issue("any"));
        Assert.NotNull(await peer.GreetAsync(token: token));
        return peer;
    }

    private AkkaMessage Message(string recipient, object message)
    {
        var serializer = Node.System.Serialization.FindSerializerFor(message);
        return new AkkaMessage(
            recipient, new AkkaPayload(
                serializer.ToBinary(message), serializer.Identifier, Serialization.ManifestFor(serializer, message)),
            $"{Own}/temp/a");
    }

    private async Task<object> AnswerAsync(RawPeer peer)
    {
        var payload = (await peer.ReadMessageAsync())!.Value.Payload;
        return Node.System.Serialization.Deserialize(payload.Bytes.ToArray(), payload.Serializer, payload.Manifest);
    }
}
