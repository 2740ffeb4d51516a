using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using GraphSample;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using RegisterSample;
using Xunit;

namespace Paxi.Protocols.Tests.Wire;

/// <summary>
/// Replicas in actor systems of their own over loopback Akka.Remote. Every local message passes the serializers too unless it says that it never travels, so a message
/// of a role that nobody registered or marked fails here.
/// </summary>
public sealed class RemoteReplicaTests
{
    private const string Systems = """
        paxi.admin = on
        akka {
          loglevel = ERROR
          stdout-loglevel = OFF
          log-dead-letters = off
          actor { provider = remote, serialize-messages = on }
          actor.serializers.json = "Paxi.Protocols.Tests.Wire.LocalMessages, Paxi.Protocols.Tests"
          remote.log-remote-lifecycle-events = off
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        }
        """;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private static readonly ImmutableArray<ReplicaId> s_ids = [new(1, 1), new(1, 2), new(1, 3)];
    private static readonly IProtocol[] s_protocols = [.. ProtocolList.All, new GraphProtocol(), new LatestProtocol()];

    public static TheoryData<string> Algorithms => [.. s_protocols.Select(protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Algorithms))]
    [Trait("Category", "processes")]
    public async Task Commands_status_and_faults_travel_between_systems(string algorithm)
    {
        var (ids, protocol) = (s_ids, Array.Find(s_protocols, protocol => protocol.Name == algorithm)!);
        var systems = CreateSystems();
        try
        {
            var (outside, addresses, client) = Start(protocol, systems);
            var reply = await client.SendAsync(new Set("k", Encoding.UTF8.GetBytes("v")) { Timeout = WaitTimeout });
            Assert.True(reply.Outcome == Outcome.Done, $"{reply} {string.Join(" ", LocalMessages.Unmarked)}");
            Assert.Equal("v", Encoding.UTF8.GetString((await client.SendAsync(new Get("k") { Timeout = WaitTimeout })).Value!.Value.Span));

            var replica = ((ExtendedActorSystem)outside).Provider.ResolveActorRef($"{addresses[0].Value}/user/{ReplicaHandle.ReplicaName}");
            var status = await replica.Ask<ReplicaStatus>(StatusRequest.Instance, WaitTimeout);
            Assert.Equal((ids[0], ReplicaState.Running), (status.Id, status.State));
            Assert.Equal("0", status.Find("links", "refused"));
            Assert.Equal(5 + protocol.Roles.Count - 1, status.Roles.Count);

            var fault = new CrashFault(TimeSpan.Zero);
            Assert.Equal(new FaultInjected(fault), await replica.Ask<FaultInjected>(new InjectFault(fault), WaitTimeout));
            Assert.NotEqual(ReplicaState.Running, (await replica.Ask<ReplicaStatus>(StatusRequest.Instance, WaitTimeout)).State);
            Assert.Empty(LocalMessages.Unmarked);
            Assert.All(systems, system => Assert.Equal(0, WireExtension.Get(system).Refusals.Count));
        }
        finally
        {
            await Task.WhenAll(systems.Select(system => system.Terminate()));
        }
    }

    /// <summary>Where no replica can tell a copy from a new write, a client does not get two effects.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task A_write_without_an_answer_is_unknown_where_copies_are_not_taken()
    {
        var systems = CreateSystems();
        try
        {
            var (outside, addresses, client) = Start(new LatestProtocol(), systems);
            var first = await client.SendAsync(new Set("k", "v"u8.ToArray()) { Timeout = WaitTimeout });
            Assert.Equal(Outcome.Done, first.Outcome);
            var asked = ((ExtendedActorSystem)outside).Provider.ResolveActorRef($"{addresses[s_ids.IndexOf(first.Leader)].Value}/user/{ReplicaHandle.ReplicaName}");
            await asked.Ask<FaultInjected>(new InjectFault(new CrashFault(TimeSpan.Zero)), WaitTimeout);

            var lost = await client.SendAsync(new Set("k", "lost"u8.ToArray()) { Timeout = WaitTimeout });
            Assert.Equal(Outcome.Unknown, lost.Outcome);
            Assert.Contains("an earlier attempt may have taken effect", lost.Error, StringComparison.Ordinal);
            Assert.Equal(Outcome.Done, (await client.SendAsync(new Set("k", "next"u8.ToArray()) { Timeout = WaitTimeout })).Outcome);
            Assert.Equal("next", Encoding.UTF8.GetString((await client.SendAsync(new Get("k") { Timeout = WaitTimeout })).Value!.Value.Span));
        }
        finally
        {
            await Task.WhenAll(systems.Select(system => system.Terminate()));
        }
    }

    /// <summary>One for each replica, and one for the client.</summary>
    private static ActorSystem[] CreateSystems() => [.. s_ids.Select(_ => Create("paxi")), Create("client")];

    private static (ActorSystem Outside, KeyValuePair<ReplicaId, Address>[] Addresses, PaxiClient Client) Start(IProtocol protocol, ActorSystem[] systems)
    {
        var addresses = s_ids.Select((id, index) => KeyValuePair.Create(id, AddressOf(systems[index]))).ToArray();

        // A replica sends as soon as it starts, and a system without a registry would count that message as refused.
        foreach (var system in systems[..s_ids.Length])
        {
            WireExtension.Attach(system, WireRegistry.Of(protocol));
        }

        for (var index = 0; index < s_ids.Length; index++)
        {
            ReplicaHandle.Start(systems[index], Start(protocol, s_ids, index, new AkkaTransport(systems[index], addresses)));
        }

        var outside = systems[^1];
        return (outside, addresses, PaxiClient.Start(outside, ClientSettings.Create(Reference.Section(), s_ids), new AkkaTransport(outside, addresses)));
    }

    private static ActorSystem Create(string name) =>
        ActorSystem.Create(name, ConfigurationFactory.ParseString(Systems).WithFallback(Reference.Whole));

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static ReplicaStart Start(IProtocol protocol, ImmutableArray<ReplicaId> ids, int index, ITransport transport) => new()
    {
        Self = ids[index],
        Protocol = protocol,
        Quorums = protocol.CreateQuorums(ids, Reference.Section()),
        Settings = Reference.Section(),
        Store = new MemoryJournalStore(),
        Transport = transport,
        Registry = WireRegistry.Of(protocol),
        StateMachine = static () => new KeyValueStore(16),
        Seed = (ulong)index + 1,
    };
}

/// <summary>
/// Takes what has no other serializer, by reference. Akka's own local messages may come here; one of ours should have said that it never travels.
/// </summary>
public sealed class LocalMessages(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private static readonly ConcurrentDictionary<long, object> s_passing = new();
    private static readonly ConcurrentDictionary<Type, bool> s_unmarked = new();
    private static long s_last;

    public LocalMessages(ExtendedActorSystem system, Config settings) : this(system) => _ = settings;

    public static IEnumerable<string> Unmarked => s_unmarked.Keys.Select(type => type.FullName!);

    public override int Identifier => 1;

    public override string Manifest(object o) => "";

    public override byte[] ToBinary(object obj)
    {
        if (!obj.GetType().Namespace!.StartsWith("Akka", StringComparison.Ordinal))
        {
            s_unmarked[obj.GetType()] = true;
        }

        var number = Interlocked.Increment(ref s_last);
        s_passing[number] = obj;
        return BitConverter.GetBytes(number);
    }

    public override object FromBinary(byte[] bytes, string manifest) =>
        s_passing.TryRemove(BitConverter.ToInt64(bytes), out var message) ? message : throw new SerializationException("not of this process");
}
