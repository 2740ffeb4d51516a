using System.Reflection;
using Akka.Actor;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Actors.Tests.Security;
using Paxi.Node.Administration;
using Paxi.Node.Cli;
using Paxi.Node.HttpCommon;
using Paxi.Node.Tests.Cli;
using Paxi.Node.UnversionedApi;
using Paxi.Protocols;
using Paxi.Protocols.Variants;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Embedded;

/// <summary>The <c>paxi</c> command operates replicas that run inside an application.</summary>
[Trait("Category", "processes")]
public sealed class EmbeddedCommandTests : CommandLineSpec
{
    private const string Users = """
        access.token = node
        access.users {
          node { token = node, may = [replicate] }
          operator { token = operator, may = [read, members] }
          watcher { token = watcher, may = [monitor] }
          writer { token = writer, may = [write] }
          tenant { token = tenant, keys = [{ prefix = "shop/", may = [read] }] }
        }
        """;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task A_cluster_is_inspected_and_changed()
    {
        await using var shop = new Application(3) { UsesDotNetty = true };
        await shop.StartAsync();

        await ExpectAsync(0, "3 of 3", $"status --timeout 60 --at {shop.At}");
        await ExpectAsync(0, $"Every voter runs {Releases.Own}", $"upgrade --at {shop.At}");
        await ExpectAsync(0, "paxi quota", $"quota 64m --at akka.tcp://shop@{shop.At}");
        await SetAsync(shop, "cart", "tea");
        await ExpectAsync(0, "tea", $"get cart --at {shop.At.Replace("127.0.0.1", "localhost")}");
        await ExpectAsync(0, "", $"delete cart --prefix --at {shop.At}");
        Assert.Null((await shop.Client.SendAsync(new Get("cart"))).Text);

        await shop.Systems[2].Terminate();
        await ExpectAsync(0, "1.1, 1.2\n", $"remove 1.3 --at {shop.At}");
        await ExpectAsync(0, "1.1, 1.2\n", $"members --at {shop.At}");
    }

    [Fact]
    public async Task Placement_owners_and_a_lost_zone_need_no_REST_port()
    {
        await using var shop = new Application(3)
        {
            Protocol = "wpaxos",
            HasZonePerNode = true,
            Settings = "steal.homes { \"eu/\" = 2 }",
        };
        await shop.StartAsync();
        var rules = Write("rules.hocon", "grid.fz = 1, placement = [{ prefix = \"ca/\", zones = [1], fz = 0 }]");
        await SetAsync(shop, "a&b", "tea");

        await ExpectAsync(0, "1.1\n", $"owner a&b --at {shop.At}");
        await ExpectAsync(0, "any 1 zone", $"placement apply {rules} --at {shop.At}");
        Assert.Matches("(?s)ca/ +1 +0.*eu/ +2", (await ExpectAsync(0, "", $"placement --at {shop.At}")).Out);
        await ExpectAsync(1, "still answers", $"leave 3 --accept-loss --lock-ttl 0 --at {shop.At}");
        await shop.Systems[2].Terminate();
        await new Polling(s_timeout).UntilAsync(
            async () => (await RunAsync($"leave 3 --accept-loss --lock-ttl 0 --at {shop.At}")).Status == 0,
            "the survivors consider the zone silent, and remove it");

        await ExpectAsync(0, ": 1.1, 2.1\n", $"members --at {shop.At}");
        Assert.Equal("tea", (await shop.Client.SendAsync(new Get("a&b"))).Text);
    }

    [Fact]
    public async Task A_variant_of_wpaxos_has_its_placement_and_floors()
    {
        await using var shop = new Application(1) { Custom = new Variant() };
        await shop.StartAsync();
        await SetAsync(shop, "cart", "tea");
        var rules = Write("rules.hocon", "placement = [{ prefix = \"ca/\", zones = [1], fz = 0 }]");
        var file = Write("file", BackupOriginTests.Sample);

        await ExpectAsync(0, "ca/", $"placement apply {rules} --at {shop.At}");
        await ExpectAsync(1, "paxi bump-revision", $"import {file} --at {shop.At}");
        await ExpectAsync(0, "whole transactions", $"backup {PathOf("keys")} --at {shop.At}");
    }

    [Fact]
    public async Task Another_custom_protocol_needs_no_floors()
    {
        await using var shop = new Application(1) { Custom = DispatchProxy.Create<IProtocol, RenamedM2Paxos>() };
        await shop.StartAsync();

        await ExpectAsync(0, "restored 2", $"restore {Write("file", BackupOriginTests.Sample)} --at {shop.At}");
        await ExpectAsync(0, "saved 2", $"backup {PathOf("keys")} --consistency per-key --at {shop.At}");
        await ExpectAsync(1, "has no placement rules", $"placement --at {shop.At}");
    }

    [Fact]
    public async Task A_placement_for_another_epoch_and_invalid_arguments_change_nothing()
    {
        await using var shop = new Application(1) { Protocol = "wpaxos" };
        await shop.StartAsync();
        await using var access = Open(shop);
        var replica = await access.Channel!.ConnectAsync(access.Settings.Replicas[0], s_timeout, default);
        var change = new PlacementChange(99, new Placement(0, null, []));

        Assert.Contains(
            "nothing was changed", (await AskAsync(AdminOperation.ChangePlacement, change)).Error,
            StringComparison.Ordinal);
        await ExpectInvalidAsync(AdminOperation.ChangePlacement, new { Epoch = 1, Placement = "AA==" });
        await ExpectInvalidAsync(AdminOperation.RemoveLostZone, new RemoveLostZone(2, TimeSpan.FromSeconds(-1)));
        await ExpectInvalidAsync(AdminOperation.ReadOwner, new OwnerRequest([]));
        foreach (var operation in (AdminOperation[])
            [AdminOperation.ChangePlacement, AdminOperation.RemoveLostZone, AdminOperation.UploadPart])
        {
            Assert.Equal(AdminOutcome.Forbidden, await SendFromElsewhereAsync(shop, operation, null));
        }

        Task<ChangeEnded> AskAsync(AdminOperation operation, object arguments) =>
            replica.AskAsync<ChangeEnded>(operation, arguments, s_timeout, default);

        async Task ExpectInvalidAsync(AdminOperation operation, object arguments) => Assert.StartsWith(
            "the request is invalid",
            (await Assert.ThrowsAnyAsync<IOException>(() => AskAsync(operation, arguments))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void The_transport_option_is_refused_by_a_system_that_has_started_without_it()
    {
        using var system = ActorSystem.Create("shop", """
            akka { loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, maximum-frame-size = 4m }
            paxi { journal = memory, address."1.1" = "akka.tcp://shop@127.0.0.1:1" }
            """);

        var refusal = Assert.Throws<ConfigurationException>(() => PaxiExtension.Get(system).StartReplica(
            new PaxiOptions { Self = new(1, 1), Protocol = ProtocolList.Find("paxos"), UsePaxiTransport = true }));

        Assert.Contains("transport-class", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [ExtendedData("paxos")]
    [InlineData("wpaxos")]
    public async Task A_backup_of_several_pages_is_restored(string protocol)
    {
        await using var shop = new Application(1) { Protocol = protocol, UsesDotNetty = true };
        await using var next = new Application(1) { Protocol = protocol, Name = "paxi" };
        await Task.WhenAll(shop.StartAsync(), next.StartAsync());
        var keys = Enumerable.Range(0, 2500).Select(static number => $"{number}".PadRight(1000, 'k')).ToArray();
        await Task.WhenAll(keys.Select(key => SetAsync(shop, key, key)));

        await ExpectAsync(0, "saved 2", $"backup {PathOf("keys")} --at {shop.At}");
        var restored = await ExpectAsync(0, "", $"restore {PathOf("keys")} --json --at {next.At}");

        // A warning would mean that the revisions or floors were not raised.
        Assert.Equal(("", keys.Length), (restored.Error, restored.Json.GetProperty("restored").GetInt32()));
        var values = await Task.WhenAll(keys.Select(key => next.Client.SendAsync(new Get(key))));
        Assert.Equal(keys, values.Select(static reply => reply.Text!));

        // A new cluster needs no `upgrade finish` before its first transaction.
        Assert.Null((await next.Client.SendAsync(new Transact([new Set("a", "v"), new Set("b", "v")]))).Error);
        await ExpectAsync(0, "finish", $"upgrade finish --at {next.At}");
    }

    [Fact]
    public async Task A_frozen_state_with_the_largest_values_outlives_a_compaction()
    {
        await using var shop = new Application(1) { UsesDotNetty = true };
        await shop.StartAsync();
        await shop.Client.SendAsync(new Scan(KeyRange.All));
        int[] sizes = [(1 << 20) - 100, 3 << 19, 7];
        await Task.WhenAll(sizes.Select((size, index) => SetAsync(shop, $"k{index}", new string('v', size))));
        await using var access = Open(shop);
        List<int> read = [];

        await foreach (var page in new RangeSnapshotDownload(access, shop.Client, null)
            .ReadAsync(KeyRange.All, 1, default))
        {
            if (read.Count == 0)
            {
                await SetAsync(shop, "k2", "changed later");
                await ExpectAsync(0, "", $"compact {page.Revision + 1} --at {shop.At}");
            }

            read.AddRange(page.Entries.Select(static entry => entry.Value.Length));
        }

        Assert.Equal(sizes, read);
    }

    [Fact]
    public async Task Slow_exports_of_a_prefix_leave_room_for_a_backup()
    {
        await using var shop = new Application(1);
        await shop.StartAsync();
        await shop.Client.SendAsync(new Scan(KeyRange.All));
        await SetAsync(shop, "shop/cart", "tea");
        await using var access = Open(shop);
        var download = new RangeSnapshotDownload(access, shop.Client, null);
        for (var exports = 0; exports < 4; exports++)
        {
            // The replica keeps the range open, because the next page is not requested.
            await download.ReadAsync(KeyRange.Prefix("shop/"), 1, default).FirstAsync();
        }

        var backup = await download.ReadAsync(KeyRange.All, 1, default).SingleAsync();

        Assert.Equal("shop/cart", Assert.Single(backup.Entries).Key);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TLS_works_on_both_transports(bool usesDotNetty)
    {
        using var authority = new TestAuthority();
        await using var shop = new Application(1) { UsesDotNetty = usesDotNetty, Tls = authority.Issue("node") };
        await shop.StartAsync();

        await ExpectAsync(0, "paxi quota", $"quota 64m --at {shop.At} {OptionsFor(authority.Issue("operator"))}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_users_a_token_does_not_replace_the_certificate(bool usesDotNetty)
    {
        using var authority = new TestAuthority();
        await using var shop = new Application(1) { UsesDotNetty = usesDotNetty, Tls = authority.Issue("node") };
        await shop.StartAsync();

        await ExpectAsync(
            1, "may need --certificate and --key",
            $"get k --at {shop.At} --authority {authority.Root} --token-file {Write("token", "any")}");
    }

    [Fact]
    public async Task Variables_give_the_credentials_and_options_override_them()
    {
        using TestAuthority authority = new(), other = new();
        await using var shop = new Application(1) { Settings = Users, Tls = authority.Issue("node") };
        await shop.StartAsync();
        var (quota, alien) = ($"quota 64m --at {shop.At}", other.Issue("alien"));
        Variables["PAXI_AUTHORITY"] = authority.Root;
        await ExpectAsync(2, "pass --token-file, or --certificate and --key", quota);

        Variables["PAXI_TOKEN_FILE"] = Write("operator", "operator");
        await ExpectAsync(0, "paxi quota", quota);
        await ExpectAsync(1, "watcher lacks the permission", $"{quota} --token-file {Write("watcher", "watcher")}");
        await ExpectAsync(2, "was not issued by a CA", $"{quota} --authority {other.Root}");

        Variables["PAXI_CERTIFICATE"] = alien.Certificate!;
        Variables["PAXI_KEY"] = alien.Key!;
        await ExpectAsync(1, "it may have rejected this certificate", quota);

        // The key of the variable does not belong to the certificate of the option.
        var own = authority.Issue("anyone");
        var both = Write("both.pem", $"{await File.ReadAllTextAsync(own.Certificate!)}\n"
            + await File.ReadAllTextAsync(own.Key!));
        await ExpectAsync(0, "paxi quota", $"{quota} --certificate {both}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Users_need_their_permissions(bool hasCertificate)
    {
        using var authority = new TestAuthority();
        await using var shop = new Application(1) { Settings = Users, Tls = authority.Issue("node") };
        await shop.StartAsync();
        var tls = hasCertificate ? OptionsFor(authority.Issue("anyone")) : $"--authority {authority.Root}";
        var file = $"--config {Write("shop.hocon", shop.Hocon)}";

        await ExpectAsync(1, "the token matches no user", $"members {file} {As("nobody")}");
        await ExpectAsync(1, "writer lacks the permission monitor", $"status {file} {As("writer")}");
        await ExpectAsync(0, "1.1", $"members {file} {As("writer")}");
        await ExpectAsync(1, "watcher lacks the permission members", $"quota 1m {file} {As("watcher")}");
        await ExpectAsync(0, "default", $"quota {file} {As("watcher")}");
        await ExpectAsync(0, "paxi quota", $"quota 64m --at {shop.At} {As("operator")}");
        await ExpectAsync(0, "saved 0", $"backup {PathOf("keys")} --at {shop.At} {As("operator")}");

        string As(string user) => $"{tls} --token-file {Write(user, user)}";
    }

    [Fact]
    public async Task A_backup_of_wpaxos_has_whole_transactions_with_TLS_and_users()
    {
        using var authority = new TestAuthority();
        await using var shop = new Application(1)
        {
            Protocol = "wpaxos",
            Settings = Users,
            Tls = authority.Issue("node"),
        };
        await shop.StartAsync();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(key => SetAsync(shop, $"k{key}", new string('v', 1_040_000))));
        var user = $"{OptionsFor(authority.Issue("anyone"))} --token-file {Write("token", "operator")}";

        await ExpectAsync(0, "3 keys, with whole transactions", $"backup {PathOf("keys")} --at {shop.At} {user}");
        await ExpectAsync(0, "3 keys, with whole transactions", $"restore {PathOf("keys")} --verify");
    }

    [Fact]
    public async Task A_limited_user_reads_the_frozen_state_of_its_own_keys_only()
    {
        await using var shop = new Application(1) { Settings = Users };
        await shop.StartAsync();
        await shop.Client.SendAsync(new Scan(KeyRange.All));
        await Task.WhenAll(SetAsync(shop, "shop/cart", "tea"), SetAsync(shop, "shop0", "secret"));
        await using var access = ClusterAccess.Load(
            Write("shop.hocon", shop.Hocon), new SettingsOverrides { TokenFile = Write("tenant", "tenant") });
        var replica = await access.Channel!.ConnectAsync(access.Settings.Replicas[0], s_timeout, default);
        var own = new RangeSnapshotRequest("shop/"u8.ToArray(), "shop0"u8.ToArray(), 1, Cursor: null);

        var first = await ReadAsync(own);

        Assert.Equal("shop/cart"u8.ToArray(), Assert.Single(first.Keys).Key);
        await ExpectFailureAsync("tenant lacks the permission read", own with { End = "shop1"u8.ToArray() });
        await ExpectFailureAsync("tenant lacks the permission read", new { own.Start });
        await ExpectFailureAsync("closed", own with { Start = "shop/a"u8.ToArray(), Cursor = first.Cursor });
        Assert.NotNull((await ReadOwnerAsync("shop/a")).Value);
        Assert.Equal(AnswerKind.Denied, (await ReadOwnerAsync("shop0")).Kind);

        Task<ReplicaAnswer<KeyOwner>> ReadOwnerAsync(string key) =>
            access.Admin.AskAsync(access.Settings.Replicas[0], AdminCalls.Owner(key), default);

        Task<RangeSnapshotChunk> ReadAsync(object request) =>
            replica.AskAsync<RangeSnapshotChunk>(AdminOperation.ReadRangeSnapshot, request, s_timeout, default);

        async Task ExpectFailureAsync(string reason, object request) => Assert.Contains(
            reason, (await Assert.ThrowsAnyAsync<IOException>(() => ReadAsync(request))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Each_operation_needs_the_permission_of_its_REST_route()
    {
        // The upload of a restore has no REST route.
        foreach (var operation in Enum.GetValues<AdminOperation>().Except([AdminOperation.UploadPart]))
        {
            var route = operation switch
            {
                AdminOperation.ReadStatus => Route.Status,
                AdminOperation.ReadEpoch or AdminOperation.ReadLoss => Route.Members,
                AdminOperation.ReadOwner => Route.Owner,
                AdminOperation.ListKeys or AdminOperation.Backup => Route.Keys,
                AdminOperation.ReadRangeSnapshot => Route.RangeSnapshot,
                AdminOperation.ChangeQuota => Route.ChangeQuota,
                _ => Route.ChangeMembers,
            };
            Assert.All([Permissions.Read, Permissions.Write, Permissions.Members, Permissions.Faults, Permissions.Monitor], held => Assert.Equal(
                (Routes.AnyOf(route, "GET") & held) != Permissions.None,
                new Caller("user", held).May(AdminWire.PermissionsFor(operation)!.Value)));
        }
    }

    [Theory]
    [InlineData("off", false, true, true)]
    [InlineData("local", true, false, true)]
    [InlineData("on", false, false, true)]
    [InlineData("on", true, false, false)]
    [InlineData("auto", false, false, true)]
    [InlineData("auto", true, false, true)]
    public async Task The_replica_applies_epochs_changes(
        string setting, bool hasUsers, bool forbidsLocal, bool forbidsOthers)
    {
        const string Access = """
            access { token = r, anonymous = [read, write, members], users.replicas { token = r, may = [replicate] } }
            """;
        await using var shop = new Application(1)
        {
            Settings = $"epochs.changes = {setting}\n{(hasUsers ? Access : "")}",
        };
        await shop.StartAsync();
        await using var access = Open(shop);

        await ExpectKindAsync(AdminCalls.Remove([new(1, 9)]), ifAllowed: AnswerKind.Conflict);
        await ExpectKindAsync(AdminCalls.FinishUpgrade, ifAllowed: AnswerKind.Done);
        await ExpectKindAsync(AdminCalls.TransferLeadership(new(1, 1)), ifAllowed: AnswerKind.Done);
        await ExpectKindAsync(AdminCalls.ChangeQuota(version: 1, 1 << 30), ifAllowed: AnswerKind.Done);

        Assert.Equal(
            forbidsOthers ? AdminOutcome.Forbidden : AdminOutcome.Done,
            await SendFromElsewhereAsync(shop, AdminOperation.ChangeQuota, new ChangeQuota(2, 0)));
        Assert.Equal(AdminOutcome.Done, await SendFromElsewhereAsync(shop, AdminOperation.ReadStatus, null));

        async Task ExpectKindAsync<T>(AdminCall<T> change, AnswerKind ifAllowed)
            where T : class
        {
            var answer = await access.Admin.AskAsync(access.Settings.Replicas[0], change, default);
            Assert.True(answer.Kind == (forbidsLocal ? AnswerKind.Forbidden : ifAllowed), $"{change.Path}: {answer}");
        }
    }

    [Fact]
    public async Task Invalid_and_unsupported_requests_are_refused()
    {
        await using var shop = new Application(1);
        await shop.StartAsync();

        Assert.Equal(AdminOutcome.Unsupported, await SendFromElsewhereAsync(shop, (AdminOperation)200, null));
        foreach (var arguments in (object?[])[null, "text", new { Revision = 1 }, new RaiseFloors(-1, 0)])
        {
            var request = AdminJson.Write((byte)AdminOperation.RaiseFloors, arguments);
            var reply = await shop.Systems[0].ActorSelection("/user/paxi/roster").Ask<byte[]>(request, s_timeout);
            Assert.Equal(AdminOutcome.Refused, (AdminOutcome)reply[0]);
        }

        await ExpectAsync(1, "has no placement rules", $"placement --at {shop.At}");
        await ExpectAsync(1, "needs a REST port", $"history k --at {shop.At}");
        var join = await Assert.ThrowsAsync<ConfigurationException>(
            () => AtOption.Choose(shop.At, null, null, s_timeout)!.AskAsync(default));
        Assert.Contains("embedded in an application", join.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_is_unknown_only_if_it_was_sent()
    {
        await using var shop = new Application(1);
        await shop.StartAsync();
        await using var access = Open(shop);
        var (system, listener) = (shop.Systems[0], new Mailbox(shop.Systems[0]));

        // The request reaches a replica that cannot answer, and then the process ends.
        await PaxiExtension.Get(system).Replica!.Replica.GracefulStop(s_timeout);
        system.EventStream.Subscribe(listener, typeof(Akka.Event.DeadLetter));
        var removal = new ChangeRequest<Epoch>(access, AdminCalls.Remove([new(1, 9)]));
        var sent = removal.SendAsync(access.Settings.Ids, default);
        await listener.Received.Task.WaitAsync(s_timeout);
        await system.Terminate();

        Assert.Equal(new ChangeResult<Epoch>(ChangeOutcome.Unknown, "connection closed"), await sent);
        var unsent = await removal.SendAsync(access.Settings.Ids, default);
        Assert.Equal(ChangeOutcome.Refused, unsent.Outcome);
    }

    private static string OptionsFor(PaxiTlsOptions tls) =>
        $"--authority {tls.Authority} --certificate {tls.Certificate} --key {tls.Key}";

    private static async Task SetAsync(Application shop, string key, string value) =>
        Assert.Null((await shop.Client.SendAsync(new Set(key, value))).Error);

    private static async Task<AdminOutcome> SendFromElsewhereAsync(
        Application shop, AdminOperation operation, object? arguments)
    {
        var sender = new Mailbox(shop.Systems[0]);
        shop.Systems[0].ActorSelection("/user/paxi/roster").Tell(AdminJson.Write((byte)operation, arguments), sender);
        return (AdminOutcome)((byte[])await sender.Received.Task.WaitAsync(s_timeout))[0];
    }

    private ClusterAccess Open(Application shop) =>
        ClusterAccess.Load(Write("shop.hocon", shop.Hocon), SettingsOverrides.None);

    private async Task<Ran> ExpectAsync(int status, string text, string line)
    {
        var ran = await RunAsync(line);
        Assert.True(
            ran.Status == status && (ran.Out + ran.Error).Contains(text, StringComparison.Ordinal),
            $"paxi {line} ended with {ran.Status}:\n{ran.Out}{ran.Error}");
        return ran;
    }

    public class RenamedM2Paxos : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == "get_Name" ? "renamed" : targetMethod.Invoke(ProtocolList.Find("m2paxos"), args);
    }

    private sealed class Variant() : WPaxosVariant("variant");

    /// <summary>Stands for an actor on another machine. It receives in this process, so nothing is connected.</summary>
    private sealed class Mailbox(ActorSystem system) : MinimalActorRef
    {
        public TaskCompletionSource<object> Received { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ActorPath Path { get; } = ActorPath.Parse("akka.tcp://other@elsewhere.invalid:1/user/a");

        public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is byte[] or Akka.Event.DeadLetter { Message: ChangeMembers })
            {
                Received.TrySetResult(message);
            }
        }
    }
}
