using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Dynamo;
using Paxi.Protocols.Tests.EPaxos;
using Paxi.Protocols.Tests.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Dynamo;

/// <summary>One node of three, which all own every key.</summary>
public sealed class DynamoRoleTests() : RoleSpec(
    DynamoProtocol.Registers, "protocol.dynamo { n = 3, r = 2, w = 2 }", protocol: new DynamoProtocol(),
    adjust: static context => context with { Epoch = new Epoch(1, [First, Second, Third]) })
{
    [Fact]
    public void A_write_is_answered_once_whatever_acknowledgements_arrive()
    {
        Tell(new Propose(Commands.Of(7, new Set("k", "v"u8.ToArray()))));
        var number = Assert.Single(Assert.Single(Sent<Store>(Second)).Entries).Request!.Value;
        Receive(new Stored(Second, [number, number, number + 1]));
        Receive(new Fetched(Third, [new Entry(number, new ObjectKey("k"), null, null)]));
        Receive(new Lacks(Third, number, [long.MaxValue]));
        Assert.Empty(Told<Executed>());

        Receive(new Stored(Third, [number, number]));
        Receive(new Stored(First, [number]));
        Assert.Single(Told<Executed>());
        Assert.Equal("0", Status("requests"));
    }

    [Fact]
    public void Answering_a_request_twice_violates_an_invariant()
    {
        var request = new QuorumRequest(1, default, default, new ObjectKey("k"), IsRead: true, Needed: 2);
        request.MoveTo(RequestState.Answered);
        var violation = Assert.ThrowsAny<InvalidOperationException>(() => request.MoveTo(RequestState.Answered));
        Assert.Contains("at most once", violation.Message, StringComparison.Ordinal);
    }
}
