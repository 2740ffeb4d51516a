using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>The scheduler of this actor system never fires, because no test advances it.</summary>
public sealed class EmulatedDistancesTests() : Akka.TestKit.Xunit2.TestKit(
    "akka.scheduler.implementation = \"Akka.TestKit.TestScheduler, Akka.TestKit\"")
{
    private static readonly ReplicaId s_replica = new(2, 1);

    [Fact]
    public async Task The_delays_do_not_depend_on_the_scheduler_of_the_application()
    {
        var client = Sys.ActorOf(Props.Create(() => new Client(TestActor)));

        client.Tell(new ClientRequests(7, 1, ReadMode.Log, Batch.NoOp));

        await ExpectMsgAsync(new ClientInterrupted(7), TimeSpan.FromSeconds(30));
    }

    private sealed class Replica : IClientTransport
    {
        public void Send(ReplicaId to, ClientRequests requests, IActorRef from) =>
            from.Tell(new ClientInterrupted(requests.Session), ActorRefs.NoSender);
    }

    private sealed class Client : ReceiveActor
    {
        public Client(IActorRef caller)
        {
            var distances = new EmulatedDistances(new Replica(), Context);
            distances.Use([new Member(s_replica, Address.AllSystems) { Delay = TimeSpan.FromMilliseconds(5) }]);
            Receive<ClientRequests>(requests => distances.Send(s_replica, requests, Self));
            Receive<IClientReply>(reply => caller.Tell(reply));
        }
    }
}
