using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Hosting;
using Paxi.Node.Tests.Samples;
using Paxi.Node.UnversionedApi;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>Pins the texts that released programs send or recognize. Do not update an expected text here.</summary>
public sealed class WireTextTests
{
    private static readonly ReplicaId s_id = new(1, 1);

    [Theory]
    [InlineData("yes", StatusValues.Yes)]
    [InlineData("no", StatusValues.No)]
    [InlineData("none", StatusValues.None)]
    [InlineData("maximum size", StatusValues.MaximumSize)]
    [InlineData("the store is full", FailureMarkers.StoreFull)]
    [InlineData("the state machine has reached its MaxStateBytes", FailureMarkers.MachineFull)]
    [InlineData("the scan timed out: it needs a phase-1 quorum", FailureMarkers.ScanWithoutQuorum)]
    [InlineData("overloaded", FailureMarkers.Overloaded)]
    [InlineData("overloaded, retry", SiblingsCodec.NoRoom)]
    [InlineData("the store was reset", StoreRefusals.Reset)]
    [InlineData("a result has at most", StoreRefusals.LargeResult)]
    [InlineData("a command deletes at most", StoreRefusals.ManyDeleted)]
    [InlineData("a command visits at most", StoreRefusals.ManyVisited)]
    [InlineData("ready", LogLine.Ready)]
    public void A_marker_keeps_its_released_text(string released, string current) => Assert.Equal(released, current);

    [Fact]
    public void The_status_keeps_its_released_keys()
    {
        const string released =
            "hears unavailable awaited behind mismatched difference duplicates diverged epoch deployment "
            + "joint voters take_part level synced heard leader ballot taken refused keys store_bytes revision "
            + "watch_reads watch_revision quota quota_used quota_default quota_configured quota_set quota_version "
            + "quota_full writes_refused_by sync_age_ms differs astray executed catch_up wanted objects "
            + "vote_bytes place owned owners steals-per-minute leaders ballots leads above";

        var current = typeof(StatusKeys).GetFields().Select(static key => (string)key.GetRawConstantValue()!);

        Assert.Empty(released.Split(' ').Except(current));
    }

    [Fact]
    public void Released_responses_are_recognized()
    {
        var epoch = new EpochView(1, [s_id, new(1, 2)], []);

        Assert.True(new ChangeEnded(epoch, "the members are being changed already, any details").IsBusy);
        Assert.True(new ChangeEnded(epoch, "the voters are 1.1, 1.2 already").IsRedundant);
        Assert.Equal(ChangeOutcome.Unknown, new ChangeEnded(epoch, "any; the change may still complete").Outcome);
        Assert.Equal("1.1 is the leader", LeaderTransfer.Success(s_id));
        Assert.True(Parse("zone 3 was removed with --accept-loss. Any advice").IsInLostZone);
    }

    [Theory]
    [InlineData("disk stalled: any details", "none", nameof(ProblemKind.DiskStalled))]
    [InlineData("no vote (still joining, or removed from the voters)", "tables", nameof(ProblemKind.NoVote))]
    [InlineData("no quorum: any details", "none", nameof(ProblemKind.NoQuorum))]
    [InlineData("catching up: any details", "none", nameof(ProblemKind.CatchingUp))]
    [InlineData("any other text: no quorum", "none", nameof(ProblemKind.Faulty))]
    [InlineData("", "snapshot with any details", nameof(ProblemKind.CatchingUp))]
    [InlineData("", "tables", nameof(ProblemKind.CatchingUp))]
    [InlineData("", "log from 1.2", null)]
    public void Only_the_markers_determine_the_kind_of_a_problem(string reason, string catchUp, string? kind)
    {
        var status = Parse(reason, new("first", [new("catch_up", "log")]), new("second", [new("catch_up", catchUp)]));

        Assert.Equal(kind, status.FindProblem(needsLeader: false)?.Kind.ToString());
    }

    [Theory]
    [InlineData(ReasonMarkers.Crashed, "crashed")]
    [InlineData(ReasonMarkers.DiskStalled, "disk stalled")]
    public void The_live_page_reads_the_same_markers(string marker, string prefix)
    {
        var page = File.ReadAllText(Path.Combine(ReadmeTests.Root(), "web", "live", "view.ts"));

        Assert.StartsWith(prefix, marker, StringComparison.Ordinal);
        Assert.Contains($"reason.startsWith(\"{prefix}\")", page, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("= x=y  1.")]
    [InlineData("99999999999999999999")]
    public void A_malformed_value_counts_as_missing(string value)
    {
        var values = typeof(StatusKeys).GetFields()
            .Select(key => KeyValuePair.Create((string)key.GetRawConstantValue()!, value)).ToArray();
        string[] roles = ["links", "journal", "epochs", "gateway", "owners", "groups"];

        var status = Parse("", [.. roles.Select(role => new RoleStatus(role, values))]);

        Assert.True(status is
        {
            HasVote: null, SyncAge: null, Gateway.Leader: null, Quota.Limit: null, Protocol.Ownership: null,
            Links.Duplicates.IsEmpty: true,
        });
    }

    private static ParsedStatus Parse(string reason, params RoleStatus[] roles) =>
        new ReplicaStatus(s_id, ReplicaState.Running, reason, roles).Parse();
}
