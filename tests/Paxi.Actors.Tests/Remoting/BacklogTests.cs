using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Scheduling;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>Roles that are slower than what comes for them.</summary>
public sealed class BacklogTests() : Akka.TestKit.Xunit2.TestKit(s_settings)
{
    private const int Messages = 400;
    private const int Bytes = 100_000;
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);
    private static readonly Config s_settings = ConfigurationFactory.ParseString("""
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = remote
          scheduler.implementation = "Paxi.Actors.Scheduling.DeadlineScheduler, Paxi.Remoting"
          remote.dot-netty.tcp { transport-class = "Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting", hostname = 127.0.0.1, port = 0, maximum-frame-size = 4m }
        }
        roles {
          type = "Paxi.Actors.Scheduling.RoleDispatcherConfigurator, Paxi.Remoting"
          mailbox-type = "Paxi.Actors.Scheduling.RoleMailbox, Paxi.Remoting"
          throughput = 100
        }
        """);

    /// <summary>The rest waits with who sends it, and comes in time.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task Reading_from_sockets_pauses_while_the_backlog_of_the_roles_is_full()
    {
        var backlog = RoleBacklog.Of(Sys);
        backlog.MaxBytes = 20 * Bytes;
        using var gate = new ManualResetEventSlim();
        Sys.ActorOf(Props.Create(() => new Slow(gate, TestActor)).WithDispatcher("roles"), "slow");
        using var other = ActorSystem.Create("other", s_settings);
        try
        {
            var slow = other.ActorSelection(new RootActorPath(((ExtendedActorSystem)Sys).Provider.DefaultAddress) / "user" / "slow");
            var text = new string('x', Bytes);
            for (var number = 0; number < Messages; number++)
            {
                slow.Tell(new Load(number, text));
            }

            await AwaitConditionAsync(() => Task.FromResult(backlog.Pauses > 3), s_patience);
            Assert.InRange(backlog.Bytes, backlog.MaxBytes, Messages * Bytes / 2);
            gate.Set();
            for (var number = 0; number < Messages; number++)
            {
                Assert.Equal(number, ExpectMsg<int>(s_patience));
            }

            Assert.Equal(0, backlog.Bytes);
        }
        finally
        {
            gate.Set();
            await other.Terminate();
        }
    }

    private sealed record Load(int Number, string Text) : IWireMessage
    {
        public int SizeHint => Text.Length;
    }

    private sealed class Slow : ReceiveActor
    {
        public Slow(ManualResetEventSlim gate, IActorRef listener) => Receive<Load>(load =>
        {
            gate.Wait();
            listener.Tell(load.Number);
        });
    }
}
