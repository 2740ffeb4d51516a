using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Actors.Tests.Replicas;

/// <summary>The replica is 1.1, and its journal has the ID 1. Each digit in a list is one replica.</summary>
public sealed class StartupTests
{
    [Theory]
    [InlineData("123", false, false, "Proposer", false, false)]
    [InlineData("123", true, false, "Voter", true, true)]
    [InlineData("123", false, true, "Proposer", true, true)]
    [InlineData("23", false, false, "None", false, false)]
    [InlineData("23", true, false, "None", true, false)]
    public void An_empty_journal_waits_for_admission(
        string configured, bool joins, bool isVolatile, string role, bool asks, bool asksAtOnce)
    {
        var facts = Facts(configured) with { Joins = joins, IsVolatile = isVolatile };
        var first = new FirstStart(Enum.Parse<BootstrapRole>(role), asks);

        Assert.Equal(new Startup(facts.FirstEpoch, StartupWait.Admission, first, asksAtOnce), Startup.Decide(facts));
    }

    [Fact]
    public void An_empty_replica_that_has_found_a_cluster_votes_for_no_new_one()
    {
        var startup = Startup.Decide(Facts("123") with { Joins = true, HasFoundCluster = true });

        Assert.Equal(BootstrapRole.None, startup.FirstStart!.Role);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_voter_with_another_journal_waits_and_never_bootstraps(bool joins)
    {
        var stored = Stored("123", withJournals: "123");

        Assert.Equal(
            new Startup(stored, StartupWait.Admission, new FirstStart(BootstrapRole.None, joins), AsksForVote: joins),
            Startup.Decide(Facts("123") with { Stored = stored, JournalId = 9, Joins = joins }));
    }

    [Theory]
    [InlineData("123", "123", "123", false)]
    [InlineData("12", "123", "123", false)]
    [InlineData("123", "23", "23", false)]
    [InlineData("1234", "123", "123", true)]
    [InlineData("123", "123", "12", true)]
    [InlineData("1234", "123", null, false)]
    public void A_stored_epoch_starts_the_roles_unless_a_peer_may_be_in_another_cluster(
        string configured, string voters, string? withJournals, bool asksForClusterIds)
    {
        var stored = Stored(voters, withJournals);

        Assert.Equal(
            new Startup(stored, asksForClusterIds ? StartupWait.ClusterIds : StartupWait.None, null, false),
            Startup.Decide(Facts(configured) with { Stored = stored }));
    }

    [Theory]
    [InlineData("123", "23", true)]
    [InlineData("23", "23", false)]
    [InlineData("123", "123", false)]
    public void A_replacement_resumes_if_only_the_old_vote_was_removed(string configured, string voters, bool resumes)
    {
        var startup = Startup.Decide(Facts(configured) with { Stored = Stored(voters, voters), Joins = true });

        Assert.Equal((StartupWait.None, resumes), (startup.Wait, startup.AsksForVote));
    }

    private static ReplicaId[] Ids(string digits) =>
        [.. digits.Select(static digit => ReplicaId.Parse($"1.{digit}"))];

    private static StartupInputs Facts(string configured) =>
        new(new ReplicaId(1, 1), new Epoch(1, [.. Ids(configured)]), [.. Ids(configured)]) { JournalId = 1 };

    /// <param name="withJournals">The voters that have joined; null for an epoch without a cluster ID.</param>
    private static Epoch Stored(string voters, string? withJournals) => new(5, [.. Ids(voters)])
    {
        Identity = withJournals is null
            ? null
            : new DeploymentIdentity(7, 1, Ids(withJournals).ToDictionary(id => id, id => (ulong)id.Node)),
    };
}
