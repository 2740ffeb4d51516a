using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.Live;
using Paxi.Node.UnversionedApi;
using Paxi.Node.WebServer;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>The REST server on a port of its own. Behind it instead of a cluster: an actor that keeps keys in memory and one that stands for the replica.</summary>
public sealed class RestFixture : IAsyncLifetime
{
    private readonly ActorSystem _system = ActorSystem.Create(
        "rest", "akka { loglevel = OFF, stdout-loglevel = OFF }\npaxi.dispatcher.type = Dispatcher");
    private readonly List<WebApplication> _servers = [];
    private IActorRef? _replica;
    private SendCommand? _client;

    internal FakeReplica.Log Replica { get; } = new();

    public int Port { get; private set; }

    /// <summary>Faults are switched off here, and reads are answered by a quorum.</summary>
    public int QuorumPort { get; private set; }

    public async Task InitializeAsync()
    {
        var store = _system.ActorOf(Props.Create(() => new FakeStore()));
        var client = _client = (command, cancellation) => SendAsync(store, command, cancellation);
        _replica = _system.ActorOf(Props.Create(() => new FakeReplica(Replica)));
        Port = await ServeAsync(client, ReadMode.Log, admin: true);
        QuorumPort = await ServeAsync(client, ReadMode.Quorum, admin: false);
    }

    public async Task DisposeAsync()
    {
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }

        await _system.Terminate();
    }

    internal MembersEndpoint MembersEndpoint(MemberChangeAccess changes) => new(Access(admin: false), () => changes);

    /// <summary>Sends the bytes of one request and returns those of the answer.</summary>
    public async Task<RawAnswer> ExchangeAsync(string request, int? port = null)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port ?? Port);
        var stream = socket.GetStream();
        await stream.WriteAsync(Encoding.Latin1.GetBytes(request));
        using var answer = new MemoryStream();
        await stream.CopyToAsync(answer);
        return RawAnswer.Parse(Encoding.UTF8.GetString(answer.ToArray()));
    }

    /// <summary>A request without a body, or with one.</summary>
    public Task<RawAnswer> SendAsync(string method, string target, string? body = null, string headers = "", int? port = null)
    {
        var length = body is null ? "" : $"Content-Length: {Encoding.UTF8.GetByteCount(body)}\r\n";
        var text = $"{method} {target} HTTP/1.1\r\nHost: here\r\nConnection: close\r\n{length}{headers}\r\n";
        return ExchangeAsync(text + (body is null ? "" : Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(body))), port);
    }

    private static async Task<Reply> SendAsync(IActorRef store, Command command, CancellationToken cancellation)
    {
        try
        {
            return await store.Ask<Reply>(command, Timeout.InfiniteTimeSpan, cancellation);
        }
        catch (OperationCanceledException)
        {
            return new Reply { Outcome = Outcome.Unknown, FailureKind = FailureKind.Cancelled, Error = "cancelled" };
        }
    }

    internal ReplicaAccess Access(bool admin) => new(new ReplicaId(1, 1), "test", false, [new(1, 1), new(1, 2), new(2, 1)], admin, _replica!, _replica!);

    /// <summary>One more server, on the same keys and replica.</summary>
    internal Task<int> ServeAsync(RestSecurity security) => ServeAsync(_client!, ReadMode.Log, admin: true, security);

    /// <summary>One more server, which a test may stop.</summary>
    internal Task<WebApplication> StartAsync(ConnectionDrain drain) =>
        StartAsync(_client!, ReadMode.Log, admin: true, null, drain);

    internal static AccessControl ControlOf(AccessRules rules) => new(rules, static _ => { }, static _ => { });

    private async Task<int> ServeAsync(SendCommand client, ReadMode read, bool admin, RestSecurity? security = null) =>
        new Uri((await StartAsync(client, read, admin, security, null)).Urls.Single()).Port;

    private async Task<WebApplication> StartAsync(
        SendCommand client, ReadMode read, bool admin, RestSecurity? security, ConnectionDrain? drain)
    {
        security ??= new RestSecurity(ControlOf(AccessRules.Off), null, new Refused("rest", static _ => { }));
        var access = Access(admin);
        var handler = new RestHandler(
            new KeyValueEndpoint(client, read, hasSlots: true), new AdminEndpoint(access, client), new MembersEndpoint(access, () => admin ? MemberChangeAccess.On : MemberChangeAccess.Local), new OwnerEndpoint(access),
            new StatusEndpoint(access), new BrowserGuard(["replica-1.example"]), new KeysEndpoint(access),
            new QuotaEndpoint(access, () => admin ? MemberChangeAccess.On : MemberChangeAccess.Off),
            new PlacementEndpoint(access, Actors.Configuration.Reference.Section(), static () => MemberChangeAccess.Local),
            new FloorsEndpoint(access, Actors.Configuration.Reference.Section()), security.Guard)
        {
            Page = new PageEndpoint(_replica!, _ => Task.FromResult<AdminEndpoint?>(new(access, client))),
            Browse = new BrowseEndpoint(access with { Algorithm = "paxos" }, async (_, cancellation) =>
                await client(new Get("k"), cancellation) with { Store = new ScanResult([], 0, HasMore: false) }),
            Journal = new JournalEndpoint(_system, _replica!, new MemoryJournalStore(), new(access.Self, "paxos")),
            RangeSnapshots = new RangeSnapshotEndpoint(
                static (_, revision, _) => new[] { new RangeSnapshotPage(revision, [], true) }.ToAsyncEnumerable(),
                static () => 1),
        };
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        if (drain is not null)
        {
            builder.Services.AddSingleton(drain);
        }

        RestServer.Configure(builder, new IPEndPoint(IPAddress.Loopback, 0), security);
        var server = builder.Build();
        _servers.Add(server);
        RestServer.Map(server, () => handler);
        await server.StartAsync();
        return server;
    }
}

public sealed record RawAnswer(string Status, IReadOnlyDictionary<string, string> Headers, string Body)
{
    public int Code => int.Parse(Status.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);

    public static RawAnswer Parse(string text)
    {
        var end = text.IndexOf("\r\n\r\n", StringComparison.Ordinal);
        Assert.True(end > 0, $"no answer: {text}");
        var lines = text[..end].Split("\r\n");
        // Case counts here: the names must be written as Paxi writes them.
        var headers = lines.Skip(1).Select(line => line.Split(": ", 2)).ToDictionary(pair => pair[0], pair => pair.Length > 1 ? pair[1] : "", StringComparer.Ordinal);
        return new RawAnswer(lines[0], headers, text[(end + 4)..]);
    }
}

/// <summary>Answers as a client actor would, from a dictionary. Some keys end otherwise.</summary>
internal sealed class FakeStore : ReceiveActor
{
    private readonly Dictionary<string, List<ReadOnlyMemory<byte>>> _versions = new(StringComparer.Ordinal);
    private long _slot;

    public FakeStore()
    {
        Receive<KeyCommand>(command => command.Key == "fails", _ => Sender.Tell(
            new Reply { Outcome = Outcome.Failed, FailureKind = FailureKind.Overloaded, Error = "overloaded" }));
        Receive<KeyCommand>(command => command.Key == "unknown", _ => Sender.Tell(new Reply { Outcome = Outcome.Unknown, Error = "no answer in 10 s" }));
        Receive<KeyCommand>(command => command.Key == "silent", _ => { });
        Receive<KeyCommand>(command => command.Key == "mode", command => Sender.Tell(Done(Encoding.UTF8.GetBytes(command.Mode?.ToString() ?? "none"))));
        Receive<Get>(get => Sender.Tell(Done(Find(get.Key))));
        Receive<Set>(set => Write(set.Key, set.Value));
        Receive<Delete>(delete => Write(delete.Key, null));
        Receive<GetHistory>(history => Sender.Tell(Done(null) with { Versions = _versions.GetValueOrDefault(history.Key, []) }));
    }

    private ReadOnlyMemory<byte>? Find(string key) =>
        _versions.TryGetValue(key, out var versions) && versions.Count > 0 ? versions[^1] : default(ReadOnlyMemory<byte>?);

    private void Write(string key, ReadOnlyMemory<byte>? value)
    {
        var before = Find(key);
        if (value is { } written)
        {
            _versions.TryAdd(key, []);
            _versions[key].Add(written.ToArray());
        }
        else
        {
            _versions.Remove(key);
        }

        Sender.Tell(Done(before));
    }

    private Reply Done(ReadOnlyMemory<byte>? value)
    {
        _slot++;
        return new Reply { Outcome = Outcome.Done, Value = value, Slot = _slot, Executed = _slot, Ballot = new Ballot(3, new ReplicaId(1, 2)), Leader = new ReplicaId(1, 2) };
    }
}

/// <summary>Takes faults and remembers them; is running, and led by 1.2.</summary>
internal sealed class FakeReplica : ReceiveActor
{
    public FakeReplica(Log log)
    {
        Receive<InjectFault>(inject =>
        {
            log.Add(inject.Fault);
            Sender.Tell(new FaultInjected(inject.Fault));
        });
        Receive<PlacementRequest>(_ => Sender.Tell(new PlacementAnswer(Epoch(3).ToEpoch())));
        Receive<RolesRequest>(request => Self.Forward(request.Request));
        Receive<CheckpointRequest>(request => Sender.Tell(request));
        Receive<KeysQuery>(_ => Sender.Tell(new KeysQuery(wantsKeys: true) { Epoch = Epoch(3).ToEpoch() }));
        Receive<ChangeMembers>(static change => change.Remove is [{ Zone: 8 }], _ => Sender.Tell(
            new ChangeEnded(Epoch(3), "not within 60 s: no quorum; the change may still complete")));
        Receive<ChangeMembers>(static change => change.Remove is [{ Zone: 9 }], _ => Context.System.Scheduler
            .ScheduleTellOnce(TimeSpan.FromSeconds(2.5), Sender, new ChangeEnded(Epoch(3), "a late refusal"), Self));
        Receive<object>(static request => request is ChangeMembers or FinishUpgrade, change =>
        {
            log.Add(change);
            Sender.Tell(new ChangeEnded(Epoch(5), null));
        });
        Receive<TransferLeadership>(transfer =>
        {
            log.Add(transfer);
            Sender.Tell(new TransferResult((TransferOutcome)(transfer.Target!.Value.Node - 1), new ReplicaId(1, 2)));
        });
        Receive<ChangeQuota>(change =>
        {
            log.Add(change);
            Sender.Tell(new QuotaChanged(null));
        });
        Receive<StatusRequest>(_ => Sender.Tell(new ReplicaStatus(new ReplicaId(1, 1), ReplicaState.Running, "",
            [new RoleStatus(KernelRoles.Gateway, [new("leader", "1.2"), new("ballot", "3.1.2")])])));
        Receive<OwnerQuery>(query => Sender.Tell(query.Object.ToString() == "nobody's"
            ? new OwnerAnswer(null, Ballot.Zero) : new OwnerAnswer(new ReplicaId(2, 1), new Ballot(7, new ReplicaId(2, 1)))));
        Receive<SurveyActor.Look>(_ => Sender.Tell(new SurveyActor.Seen("{}"u8.ToArray())));
        Receive<MembershipQuery>(_ => Sender.Tell(new MembershipView([])));
    }

    private static EpochView Epoch(long number) => EpochView.Of(new Epoch(number, [new(1, 1), new(1, 2), new(2, 1)]));

    /// <summary>Faults, and changes of the members.</summary>
    internal sealed class Log
    {
        private readonly List<object> _taken = [];

        public void Add(object taken)
        {
            lock (_taken)
            {
                _taken.Add(taken);
            }
        }

        public IReadOnlyList<object> Take()
        {
            lock (_taken)
            {
                object[] taken = [.. _taken];
                _taken.Clear();
                return taken;
            }
        }
    }
}
