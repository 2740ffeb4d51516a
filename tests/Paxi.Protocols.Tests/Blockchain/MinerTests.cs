using System.Globalization;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Blockchain;
using Paxi.Protocols.Tests.Paxos;
using Xunit;
using Request = Paxi.Protocols.Blockchain.Request;

namespace Paxi.Protocols.Tests.Blockchain;

/// <summary>One miner of three. It finds a block in half a minute or so; a block is deep with one on top.</summary>
[Trait("Category", "medium")]
public sealed class MinerTests() : RoleSpec(BlockchainProtocol.Role,
    "protocol.blockchain { confirmations = 2, block-interval = 10s }", protocol: new BlockchainProtocol())
{
    private const int LongEnough = 600_000;

    [Fact]
    public void Work_counts_and_not_height()
    {
        var heavy = Block.Mine(default, Third, 10, []);
        Give(Chain(default, "a", "b", "c"));
        Give(heavy);
        Assert.Equal(($"{heavy.Id}", "1"), (Status("tip"), Status("reorganizations")));
    }

    [Fact]
    public void A_block_that_is_not_what_it_claims_is_refused()
    {
        var block = Chain(default, "a")[0];
        Give(block with { Nonce = block.Nonce + 1 });
        Give(block with { Requests = [new Request(Batch("b"))] });
        Give(block with { Id = block.Id with { Work = 1 << 20 } });
        Give(Block.Mine(default, Second, 7, []));
        Give(Block.Mine(default, Second, 8, [new Request(new(1, new byte[3]))]));
        Assert.Equal(("5", "0"), (Status("invalid"), Status("work")));
    }

    [Fact]
    public void Undoing_a_final_block_violates_an_invariant()
    {
        var chain = Chain(default, "a", "b");
        var tree = new BlockTree(chain[1].Id, orphanBytes: 0);
        var violation = Assert.ThrowsAny<InvalidOperationException>(() => tree.MoveRoot(chain[0].Id));
        Assert.Contains("a final block is never undone", violation.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Messages_about_blocks_that_do_not_exist_violate_no_invariant()
    {
        BlockId unknown = new(5, 1 << 20, 1), rivalOfGenesis = new(0, 0, 1);
        Receive(new View(Second, unknown, unknown, new Votes(9, unknown, unknown, unknown)));
        Receive(new View(Third, rivalOfGenesis, rivalOfGenesis, new Votes(9, rivalOfGenesis)));
        Receive(new Behind(Third, rivalOfGenesis, IsRival: false));
        Advance(20);
        Assert.Equal(($"{default(BlockId)}", "0"), (Status("final"), Status("work")));
    }

    [Fact]
    public void A_request_stands_once_on_a_branch()
    {
        var chain = Chain(default, "a", "b", "a");
        Give(chain);
        Assert.Equal($"{chain[1].Id}", Status("tip"));
    }

    [Fact]
    public void The_requests_of_a_branch_that_lost_are_mined_again_and_then_it_rests()
    {
        Tell(new Propose(Batch("a")));
        Advance(LongEnough);
        Assert.Equal([1, 0], Sent<Blocks>(Second).Select(static sent => sent.Chain[0].Requests.Count));

        var rival = Chain(default, "b", "c", "d");
        Give(rival);
        Advance(LongEnough);
        var again = Sent<Blocks>(Second)[0].Chain[0];
        Assert.Equal(rival[^1].Id, again.Parent);
        Assert.True(Assert.Single(again.Requests).Batch.ContentEquals(Batch("a")));
        Assert.Equal("4", Status("mined"));
    }

    [Fact]
    public void A_block_is_executed_when_it_is_deep_and_has_both_votes()
    {
        var chain = Chain(default, "a", "b");
        var first = chain[0].Id;
        Give(chain[0]);
        Assert.All(Sent<View>(), static view => Assert.Null(view.Votes.Prevote));

        Receive(new Blocks(Second, chain));
        Assert.Empty(Sent<View>());
        Advance(5);
        Assert.Equal(new Votes(1, default, first), Sent<View>()[^1].Votes);

        Hear(new Votes(1, default, first));
        Assert.Empty(Told<Learn>());
        Hear(new Votes(1, default, first, first));
        Assert.Equal(1, Assert.Single(Told<Learn>()).Slot);
    }

    [Fact]
    public void A_possibly_final_branch_is_kept_despite_a_heavier_fork_and_a_restart()
    {
        var chain = Chain(default, "a", "b");
        Give(chain);
        Hear(new Votes(1, default, chain[0].Id));
        Receive(new View(Third, default, default, new Votes(1, default, default(BlockId), default(BlockId))));
        Give(Block.Mine(default, Third, 12, []));
        Advance(300);
        CrashAndStart();
        Assert.Equal(($"{chain[1].Id}", "0#000000"), (Status("tip"), Status("final")));
        Assert.Equal(new Votes(2, chain[0].Id, chain[0].Id), Sent<View>()[^1].Votes);
    }

    [Fact]
    public void An_orphan_waits_for_its_parent()
    {
        var chain = Chain(default, "a", "b");
        Give(chain[1]);
        Give(chain[1]);
        Assert.Equal(chain[0].Id, Assert.Single(Sent<Fetch>()).Wanted);
        Give(chain[0]);
        Assert.Equal(($"{chain[1].Id}", "0"), (Status("tip"), Status("orphan_bytes")));
    }

    [Fact]
    public void Pool_orphans_and_forks_are_bounded_in_bytes()
    {
        for (var index = 1; index <= 26; index++)
        {
            var request = new Request(Batch(new string('x', 2 << 20), sequence: index));
            Tell(new Propose(request.Batch));
            Give(Block.Mine(default, Second, 8, [request]), Block.Mine(new BlockId(9, 9, 9), Second, 8, [request]));
        }

        Advance(300);
        Assert.Equal(26 - 7, Told<ProposalRefused>().Count);
        Assert.All(["orphan_bytes", "block_bytes"],
            name => Assert.InRange(long.Parse(Status(name)!, CultureInfo.InvariantCulture), 2 << 20, 48 << 20));
    }

    private static Block[] Chain(BlockId parent, params string[] contents) =>
    [
        .. contents.Select(content =>
        {
            var block = Block.Mine(parent, Second, 8, [new Request(Batch(content))]);
            parent = block.Id;
            return block;
        }),
    ];

    private void Give(params Block[] blocks)
    {
        Receive(new Blocks(Second, blocks));
        Advance(5);
    }

    private void Hear(Votes votes)
    {
        Receive(new View(Second, default, default, votes));
        Advance(5);
    }
}
