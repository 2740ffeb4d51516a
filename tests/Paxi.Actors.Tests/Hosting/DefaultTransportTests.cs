using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote;
using Microsoft.Extensions.DependencyInjection;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Paxi.Actors.Tests.Security;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Actors.Tests.Hosting;

/// <summary>Which transport Akka.Remote gets from <c>WithPaxi</c> and <c>WithPaxiClient</c>.</summary>
[Trait("Category", "medium")]
public sealed class DefaultTransportTests : IDisposable
{
    private const string Tcp = DotNettySettings.Section;

    private static readonly KeyValuePair<ReplicaId, Address>[] s_addresses =
        [new(new(1, 1), new Address("akka.tcp", "paxi", "127.0.0.1", 1))];

    private readonly TestAuthority _authority = new();

    public void Dispose() => _authority.Dispose();

    [Theory]
    [InlineData("unused = 0", true, null)]
    [InlineData(SecureNode.Akkas, false, null)]
    [InlineData($"{Tcp}.byte-order = big-endian", false, "byte-order = big-endian")]
    [InlineData($"{Tcp}.enable-backwards-compatibility = on", false, "enable-backwards-compatibility")]
    [InlineData($"{Tcp}.enforce-ip-family = on", false, "enforce-ip-family")]
    [InlineData($"{Tcp}.batching.enabled = off", true, "batching is ignored")]
    public async Task The_settings_of_the_application_apply_in_any_order(string hocon, bool isPaxis, string? warning)
    {
        var options = new PaxiClientOptions { Addresses = s_addresses };

        Selection[] selections =
        [
            await SelectAsync(akka => akka.AddHocon(hocon, HoconAddMode.Append).WithPaxiClient(options)),
            await SelectAsync(akka => akka.WithPaxiClient(options).AddHocon(hocon, HoconAddMode.Append)),
        ];

        Assert.All(selections, selection =>
        {
            Assert.Equal((isPaxis, warning is null), (selection.IsPaxis, selection.Warnings == ""));
            Assert.Contains(warning ?? "", selection.Warnings, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task A_replica_with_the_TLS_option_uses_Paxis_transport()
    {
        var options = new PaxiOptions
        {
            Self = new(1, 1),
            Protocol = ProtocolList.Find("paxos"),
            Tls = _authority.Issue("shop"),
        };

        Assert.Equal(new Selection(true, "akka.ssl.tcp", ""), await SelectAsync(akka => akka.WithPaxi(options)));
    }

    [Fact]
    public async Task Akkas_own_TLS_keeps_DotNetty_with_a_warning()
    {
        var path = SettingsLoader.Quote(_authority.IssuePkcs12("shop", "secret").Certificate!);
        var tls = $"{Tcp} {{ enable-ssl = on, ssl.certificate {{ path = {path}, password = secret }} }}";

        var selection = await SelectAsync(akka => akka
            .WithPaxiClient(new PaxiClientOptions { Addresses = s_addresses }).AddHocon(tls, HoconAddMode.Prepend));

        Assert.Equal((false, "akka.ssl.tcp"), (selection.IsPaxis, selection.Scheme));
        Assert.Contains("enable-ssl = on", selection.Warnings, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DotNetty_stays_if_the_option_is_off() => Assert.Equal(
        new Selection(false, "akka.tcp", ""),
        await SelectAsync(static akka => akka.WithPaxiClient(
            new PaxiClientOptions { Addresses = s_addresses, UsePaxiTransport = false })));

    [Fact]
    public async Task The_certificates_of_a_separate_client_do_not_change_the_remoting_of_the_application() =>
        Assert.Equal(
            new Selection(false, "akka.tcp", ""),
            await SelectAsync(akka => akka
                .WithPaxiClient().AddHocon(_authority.Issue("shop").ToHocon(), HoconAddMode.Prepend)));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "processes")]
    public async Task A_peer_with_a_certificate_of_another_CA_does_not_end_the_actor_system(bool usesPaxis)
    {
        using var otherAuthority = new TestAuthority();
        await using var good = new SecureNode(_authority.Issue("good"), SecureNode.Akkas);
        await using var bad = new SecureNode(otherAuthority.Issue("bad"));
        var options = new PaxiClientOptions { Tls = _authority.Issue("shop"), UsePaxiTransport = usesPaxis };
        await using var services = Build(akka => akka.WithPaxiClient(options), new WarningFilter());
        using var system = services.GetRequiredService<ActorSystem>();
        var error = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var listener = system.ActorOf(actor => actor.ReceiveAny((_, _) => error.TrySetResult()));
        system.EventStream.Subscribe(listener, typeof(AssociationErrorEvent));

        system.ActorSelection($"{bad.Address}/user").Tell(new Identify(null), ActorRefs.Nobody);
        await Task.WhenAny(error.Task, system.WhenTerminated).WaitAsync(SecureNode.WaitTimeout);

        Assert.Null(CoordinatedShutdown.Get(system).ShutdownReason);
        Assert.NotNull(await system.ActorSelection($"{good.Address}/user").ResolveOne(SecureNode.WaitTimeout));
    }

    /// <summary>The services create the actor system, but start neither the client nor the replica.</summary>
    private static ServiceProvider Build(Action<AkkaConfigurationBuilder> configure, WarningFilter warnings) =>
        new ServiceCollection().AddLogging().AddAkka("shop", akka => configure(akka
            .AddSetup(new LogFilterSetup([warnings]))
            .AddHocon(CounterHosts.Remoting(0), HoconAddMode.Prepend))).BuildServiceProvider();

    private static async Task<Selection> SelectAsync(Action<AkkaConfigurationBuilder> configure)
    {
        var warnings = new WarningFilter();
        await using var services = Build(configure, warnings);
        var system = (ExtendedActorSystem)services.GetRequiredService<ActorSystem>();
        system.Log.Warning(WarningFilter.Last);
        await warnings.HasSeenLast.Task.WaitAsync(SecureNode.WaitTimeout);
        var selection = new Selection(
            RemoteAccess.Find(system) is not null, system.Provider.DefaultAddress.Protocol,
            string.Join('\n', warnings.Lines));
        await system.Terminate();
        return selection;
    }

    private sealed record Selection(bool IsPaxis, string Scheme, string Warnings);

    /// <summary>Sees what the transport logs while the system starts, before a test can subscribe.</summary>
    private sealed class WarningFilter : LogFilterBase
    {
        public const string Last = "the system has started";

        public ConcurrentQueue<string> Lines { get; } = [];

        public TaskCompletionSource HasSeenLast { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override LogFilterType FilterType => LogFilterType.Content;

        public override LogFilterDecision ShouldKeepMessage(LogEvent content, string? expandedMessage = null)
        {
            var line = $"{content.Message}";
            if (line == Last)
            {
                HasSeenLast.TrySetResult();
            }
            else if (content.LogSource.Contains(nameof(SocketTransport), StringComparison.Ordinal))
            {
                Lines.Enqueue(line);
            }

            return LogFilterDecision.Drop;
        }
    }
}
