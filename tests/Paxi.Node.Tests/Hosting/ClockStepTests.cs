using System.Reflection;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Remote;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

[Trait("Category", "processes")]
public sealed class ClockStepTests
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    [Theory]
    [InlineData("Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting")]
    [InlineData("Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote")]
    public async Task A_client_reconnects_after_its_wall_clock_was_set_back(string transport)
    {
        await using var cluster = new TestCluster(
            1, "journal = memory", $"akka.loglevel = OFF, akka.remote.dot-netty.tcp.transport-class = \"{transport}\"");
        using var client = ActorSystem.Create("client", SystemConfiguration.Client(cluster.Settings));
        _ = new AkkaTransport(client, cluster.Settings);
        var links = client.ActorSelection($"{cluster.Settings.Replicas[0].Remote}/user/links");
        var refusals = 0;
        client.EventStream.Subscribe(
            client.ActorOf(actor => actor.ReceiveAny((_, _) => Interlocked.Increment(ref refusals))),
            typeof(AssociationErrorEvent));

        ExtendGates(client, TimeSpan.FromHours(1));
        await cluster.UntilAsync("the client tries repeatedly", () =>
        {
            links.Tell(new Identify(null), client.DeadLetters);
            return Task.FromResult(Volatile.Read(ref refusals) >= 3);
        });

        await cluster.StartAsync(1);
        await cluster.UntilAsync("the client reaches the replica", async () =>
            (await links.Ask<ActorIdentity>(new Identify(null), TimeSpan.FromMilliseconds(250))).Subject is not null);
    }

    /// <summary>Has the same effect as setting the clock back after each failed connection.</summary>
    private static void ExtendGates(ActorSystem system, TimeSpan step)
    {
        var reference = (ActorRefWithCell)((ExtendedActorSystem)system).SystemGuardian.GetChild(["endpointManager"]);
        var manager = typeof(ActorCell).GetProperty("Actor", Hidden)!.GetValue(reference.Underlying)!;
        var settings = (RemoteSettings)manager.GetType().GetField("_settings", Hidden)!.GetValue(manager)!;
        settings.RetryGateClosedFor += step;
    }
}
