using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Etcd;
using Paxi.Node.Tests.VersionedApi;
using Paxi.Node.UnversionedApi;
using Xunit;

namespace Paxi.Node.Tests.Access;

/// <summary>Runs all <see cref="Operations"/> as all users of a <see cref="SharedStore"/>.</summary>
[Trait("Category", "processes")]
public sealed partial class PermissionTableTests(SharedStore store) : IClassFixture<SharedStore>
{
    private static readonly Dictionary<string, MethodDescriptor> Methods = typeof(Dispatcher).Assembly.GetTypes()
        .Where(static type => type is { IsAbstract: true, IsSealed: true, Namespace: { } space }
            && space.StartsWith("Paxi.Node.Etcd", StringComparison.Ordinal))
        .Select(static type => type.GetProperty("Descriptor")?.GetValue(null)).OfType<ServiceDescriptor>()
        .Where(static service => service.Name != "Health")
        .SelectMany(static service => service.Methods).ToDictionary(static method => method.Name);

    [Fact]
    [Trait("Category", "quick")]
    public void The_tables_have_every_command_route_and_method()
    {
        Assert.Empty(typeof(Command).Assembly.GetTypes()
            .Where(static type => type.IsSubclassOf(typeof(Command)) && !type.IsAbstract)
            .Except(Operations.Client.Select(static row => row.Command.GetType())));
        Assert.Empty(Enum.GetValues<Route>().Except(Operations.Rest.Select(static row => row.Route)));
        Assert.Equal(Methods.Keys.Order(), Operations.Etcd.Select(static row => row.Method).Distinct().Order());
        Assert.NotNull(new CommandAccess(new Caller("app", Permissions.All & ~Permissions.Replicate)).Check(new NewCommand()));
    }

    [Fact]
    public async Task The_client_port_follows_its_table()
    {
        var differences = new List<string>();
        foreach (var (command, needs) in Operations.Client)
        {
            differences.AddRange(await store.TryAllUsersAsync($"{command}", needs, async user =>
            {
                var reply = await store.ClientOf(user).SendAsync(command);
                Assert.True(reply.Outcome != Outcome.Unknown, $"{user}, {command}: {reply.Error}");
                return reply.Store is RenewResult { TimesToLive: [{ Ticks: 0 }] }
                    || reply.Error?.StartsWith("denied: ", StringComparison.Ordinal) == true;
            }));
        }

        AssertNone(differences);
    }

    [Fact]
    public async Task Rest_follows_its_table()
    {
        var differences = new List<string>();
        foreach (var (_, request, needs) in Operations.Rest)
        {
            differences.AddRange(await store.TryAllUsersAsync(request, needs, async user =>
            {
                using var response = await RestAsync(user, request);
                return response.Headers.WwwAuthenticate.Count > 0;
            }));
        }

        AssertNone(differences);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_etcd_port_follows_its_table(bool usesJson)
    {
        using var channel = GrpcChannel.ForAddress(store.EtcdAddress);
        var differences = new List<string>();
        foreach (var (method, path, request, needs) in Operations.Etcd)
        {
            var json = "{" + Bytes().Replace(Names().Replace(request, "\"$1\":"), static match =>
                $"\"{Convert.ToBase64String(Encoding.UTF8.GetBytes(match.Groups[1].Value))}\"") + "}";
            differences.AddRange(await store.TryAllUsersAsync($"{method} {request}", needs, async user =>
            {
                var answer = await (usesJson ? JsonAsync(user, path, json) : GrpcAsync(channel, user, method, json));
                return Denied().IsMatch(answer)
                    || (method == "LeaseKeepAlive" && !answer.Contains("\"3600\"", StringComparison.Ordinal));
            }));
        }

        AssertNone(differences);
    }

    [Theory]
    [InlineData("tenant", "PUT /a/k v", "secret")]
    [InlineData("sender", "PUT /b/k?ttl=3600 v", "")]
    [InlineData("feeder", "PUT /a/k v", "")]
    [InlineData("sender", "DELETE /a/k", "secret")]
    [InlineData("sender", "DELETE /b/k", "")]
    [InlineData("sender", """POST / {"Key":"b/k","Value":"eA=="}""", "")]
    [InlineData("tenant", "GET /b/k",
        "tenant lacks the permission read for the key b/k (paxi.access.users.tenant.keys)")]
    [InlineData("tenant", "GET /_paxi/browse?prefix=a/&after=0", "after must be a key with the prefix")]
    [InlineData("tenant", "GET /status",
        "tenant lacks the permission monitor (paxi.access.users.tenant.may)")]
    [InlineData("tenant", "GET /_paxi/keys",
        "tenant lacks the permission read for all keys (paxi.access.users.tenant.may)")]
    [InlineData("viewer", "PUT /a/k v", "viewer lacks the permission write (paxi.access.users.viewer.keys)")]
    public async Task A_response_has_only_values_that_the_user_may_read(string user, string request, string body)
    {
        await store.ResetAsync();
        using var response = await RestAsync(user, request);
        Assert.Equal(body, (await response.Content.ReadAsStringAsync()).TrimEnd());
    }

    [Fact]
    public async Task A_foreign_lease_reveals_no_key_and_does_not_fail_the_renewal_of_others()
    {
        await store.ResetAsync();
        var tenant = store.ClientOf("tenant");
        var reply = await tenant.SendAsync(new GetLease(SharedStore.LeaseOfB) { WantsKeys = true });
        Assert.Equal(StoreFault.Denied, Assert.IsType<StoreRefusal>(reply.Store).Fault);
        Assert.DoesNotContain("b/", reply.Error, StringComparison.Ordinal);

        reply = await tenant.SendAsync(new RenewLeases([SharedStore.LeaseOfB, SharedStore.LeaseOfA]));
        Assert.Equal([TimeSpan.Zero, TimeSpan.FromHours(1)], Assert.IsType<RenewResult>(reply.Store).TimesToLive);
    }

    [Fact]
    public async Task A_lock_handle_does_not_revoke_a_foreign_lease()
    {
        await store.ResetAsync();
        using var response = await RestAsync("tenant", $"DELETE /v1/lock/a/e lock=1.{SharedStore.LeaseOfB}.3e8.YS9l");
        Assert.Equal(204, (int)response.StatusCode);
        Assert.NotNull(await store.ClientOf("admin").GetEntryAsync("b/e/2"));

        var shared = await store.ClientOf("admin").PutAsync(new Put("a/e/2", "") { Lease = SharedStore.LeaseOfB });
        using var refused = await RestAsync("tenant", $"DELETE /v1/lock/a/e lock={shared.Revision:x}.2.3e8.YS9l");
        Assert.Equal(403, (int)refused.StatusCode);
    }

    [Fact]
    public async Task An_acquisition_has_the_scope_that_its_renewal_needs()
    {
        using var api = new InterceptedApi(static (_, _) => Task.FromResult(Replies.Failed("refused")));
        await api.SendAsync("POST", "lock/a/l", store.Cluster.Settings.Access.Identify("tenant", null));
        Assert.NotNull(api.Sent.OfType<GrantLease>().Single().LeaseScope);
    }

    [Theory]
    [InlineData("tenant")]
    [InlineData("admin")]
    public void No_user_can_use_up_the_session_ids(string user)
    {
        var system = store.Cluster[1].System;
        var caller = store.Cluster.Settings.Access.Identify(user, null);
        var filter = new ClientFilter(system, RemoteAccess.Of(system), caller, "peer", null);

        Assert.False(Opens(ulong.MaxValue - (1UL << 50)));
        Assert.True(Opens(SessionIds.Choose(DateTimeOffset.MaxValue, new Random(1))));

        bool Opens(ulong session)
        {
            var open = new ClientRequests(session, 1, ReadMode.Log, BatchWriter.Block(session, 1, [(1, default)]));
            var serializer = system.Serialization.FindSerializerFor(open);
            var payload = new AkkaPayload(serializer.ToBinary(open), serializer.Identifier, "Q");
            return filter.Check(new AkkaMessage("akka.tcp://paxi@host:1/user/links", payload, "")).Passed is not null;
        }
    }

    [Fact]
    public void The_floor_that_a_user_with_a_prefix_can_cause_leaves_session_ids_for_other_users()
    {
        var (rules, now) = (store.Cluster.Settings.Access, DateTimeOffset.UnixEpoch.AddYears(60));
        var floor = SessionCeiling.Of(rules.Identify("tenant", null)!, now) + 1;
        var ceiling = SessionCeiling.Of(rules.Identify("admin", null)!, now);

        Assert.InRange(SessionIds.Choose(now, new Random(1), floor), floor, ceiling);
    }

    private static void AssertNone(List<string> differences) =>
        Assert.True(differences.Count == 0, string.Join('\n', differences));

    /// <returns>The first response, or the error.</returns>
    private static async Task<string> GrpcAsync(GrpcChannel channel, string user, string name, string json)
    {
        var method = Methods[name];
        var codec = Marshallers.Create<IMessage>(static sent => sent.ToByteArray(), method.OutputType.Parser.ParseFrom);
        using var call = channel.CreateCallInvoker().AsyncServerStreamingCall(
            new Method<IMessage, IMessage>(MethodType.ServerStreaming, method.Service.FullName, name, codec, codec),
            null,
            new CallOptions(new Metadata { { "token", user } }, DateTime.UtcNow.AddMinutes(2)),
            EtcdJson.Read(JsonElement.Parse(json), method.InputType));
        try
        {
            Assert.True(await call.ResponseStream.MoveNext());
            var first = $"{call.ResponseStream.Current}";
            Assert.True(method.IsServerStreaming || !await call.ResponseStream.MoveNext());
            return first;
        }
        catch (RpcException error)
        {
            return error.Status.Detail;
        }
    }

    [GeneratedRegex("etcdserver(:|%3A) (permission denied|user name is empty|invalid auth token)")]
    private static partial Regex Denied();

    [GeneratedRegex(@"(\w+):")]
    private static partial Regex Names();

    [GeneratedRegex("<(.*?)>")]
    private static partial Regex Bytes();

    private async Task<string> JsonAsync(string user, string path, string json)
    {
        using var response = await SendAsync(user, "POST", new Uri($"{store.EtcdAddress}/v3/{path}"), json);
        using var body = new StreamReader(await response.Content.ReadAsStreamAsync());
        return (await body.ReadLineAsync())!;
    }

    private Task<HttpResponseMessage> RestAsync(string user, string request)
    {
        var (words, settings) = (request.Split(' '), store.Cluster.Settings);
        var address = new Uri(settings.Find(settings.Ids[0]).Rest!, words[1]);
        return SendAsync(user, words[0], address, words.ElementAtOrDefault(2));
    }

    private async Task<HttpResponseMessage> SendAsync(string user, string method, Uri address, string? body)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), address);
        request.Content = body is null ? null : new StringContent(body);
        if (body == "if-absent")
        {
            request.Headers.Add("If-None-Match", "*");
        }

        if (body?.Split('=') is ["lock", var handle])
        {
            request.Headers.Add("Paxi-Lock", handle);
            request.Content = null;
        }

        request.Headers.Authorization = user.Length == 0 ? null : new("Bearer", user);
        return await store.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private sealed record NewCommand() : KeyCommand("a/k");
}
