using Paxi.Actors.Logs;
using Xunit;
using static Paxi.Actors.Tests.Logs.TestLearner;

namespace Paxi.Actors.Tests.Logs;

public sealed class SnapshotInstallerTests : IDisposable
{
    private readonly TestLearner _source = new(A);
    private readonly TestLearner _learner = new(B);

    public SnapshotInstallerTests()
    {
        _source.LearnTo(3);
        _source.Learn(Entry(4, new string('x', 100)));
        _source.Sync();
        _learner.Parts.Fetcher.Want(4, A);
        _learner.Parts.Executor.OnFetched(new CatchUpEntries(A, Truncated: 4, Decided: 4, []));
    }

    public void Dispose()
    {
        _source.Dispose();
        _learner.Dispose();
    }

    [Fact]
    public void Nothing_is_executed_until_the_downloaded_snapshot_is_durable()
    {
        _learner.DownloadFrom(_source);
        _learner.Learn(Entry(5));
        Assert.Equal(4, _learner.Parts.Executed);
        Assert.Equal([new Installing(true)], _learner.Take<Installing>());

        _learner.Sync();
        _learner.Learn(Entry(5));
        Assert.Equal((5, 4), (_learner.Parts.Executed, _learner.Parts.SnapshotSlot));
        Assert.Equal([new Installing(false)], _learner.Take<Installing>());
    }

    [Fact]
    public void A_snapshot_with_a_wrong_hash_leaves_the_state_unchanged()
    {
        _learner.DownloadFrom(_source, static chunk => chunk with { Hash = new byte[chunk.Hash.Length] });
        Assert.Equal((0, "1"), (_learner.Parts.Executed, _learner.Parts.Refused.ToString()));
        Assert.Equal([new Installing(true), new Installing(false)], _learner.Take<Installing>());
    }

    [Fact]
    public void A_state_that_is_ahead_of_the_log_is_stored_before_execution_continues()
    {
        _source.LearnTo(5);
        _source.Parts.Installer.OnLogBehind();
        _source.Learn(Entry(6));
        _source.Sync();
        Assert.Equal((5, 5), (_source.Parts.Executed, _source.Parts.SnapshotSlot));
    }
}
