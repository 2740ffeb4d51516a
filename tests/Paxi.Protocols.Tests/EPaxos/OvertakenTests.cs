using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Protocols.EPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>A coordinator whose open instance the others have finished, and which gets it in a snapshot.</summary>
public sealed class OvertakenTests
{
    private static readonly ReplicaId[] Members = [new(1, 1), new(1, 2), new(1, 3)];
    private static readonly Instance Own = new(Members[0], 1);
    private static readonly Frontier Covered = Frontier.Empty.With(Own);

    [Fact]
    public void An_overtaken_instance_frees_its_place_in_the_pipeline() =>
        Assert.False(Overtaken().Parts.Coordinator.IsAsked(Own));

    [Fact]
    public void A_late_vote_leaves_nothing_in_the_journal_below_the_cut()
    {
        var replica = Overtaken();
        var round = replica.Sent.Select(static sent => sent.Message).OfType<Checkpoint>().First().Round;
        Array.ForEach(Members, member => replica.Parts.Take(new Checkpointed(member, round, Covered, Covered)));
        replica.Parts.Take(new PreAccepted(Members[1], Own, Frontier.Empty));
        replica.Parts.Outbox.Flush();
        Assert.True(replica.Parts.Table.Cut.Contains(Own));
        Assert.Empty(EPaxosJournal.ReadStates(replica.Context.Store));
    }

    private static Lone Overtaken()
    {
        var replica = new Lone(Members);
        replica.Parts.Coordinator.Begin(hasAskedMajority: false);
        replica.Parts.Coordinator.On(new Propose(Commands.Of(1, new Get("x"))));
        replica.Parts.Coordinator.Fill();
        replica.Parts.Outbox.Flush();
        Assert.True(replica.Parts.Coordinator.IsAsked(Own));
        replica.Parts.OnSnapshot(new SnapshotStored(Covered, Covered));
        return replica;
    }
}
