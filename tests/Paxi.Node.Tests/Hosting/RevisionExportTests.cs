using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Export;
using Paxi.Node.Tests.Cli;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>What an export of several pages does when the replica's frozen state fails.</summary>
public sealed class RevisionExportTests(CoordinationVerbTests.OneReplica replica)
    : IClassFixture<CoordinationVerbTests.OneReplica>, IAsyncLifetime
{
    private const int ValueBytes = 800_000;

    private static readonly string[] Keys = ["a", "b", "c", "d"];

    private IPaxiClient Client => replica.Client;

    public Task InitializeAsync() =>
        Task.WhenAll(Keys.Select(key => Client.PutAsync(new Put(key, new byte[ValueBytes]))));

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task A_scan_continues_at_the_same_revision_where_the_transfer_broke_off()
    {
        using var file = new TriggerStream(() => Client.DeleteRangeAsync(KeyRange.Of("d")));
        await ExportAsync(file, (_, revision, _) => FailAfter(FirstKey(revision, isInOrder: true)));
        Assert.Equal(Keys, new ExportReader(file).Entries().Select(static entry => entry.Key));
    }

    [Fact]
    public async Task A_transfer_that_broke_off_after_keys_out_of_order_leaves_no_valid_file()
    {
        using var file = new MemoryStream();
        var failure = await Assert.ThrowsAsync<PaxiFailedException>(
            () => ExportAsync(file, (_, revision, _) => FailAfter(FirstKey(revision, isInOrder: false))));
        Assert.Equal("the transfer was interrupted: 1.1: refused", failure.Reply.Error);
        Assert.Throws<InvalidDataException>(new ExportReader(file).Check);
    }

    [Fact]
    public async Task A_scan_that_loses_its_revision_says_why_no_replica_sent_its_state()
    {
        using var file = new TriggerStream(
            async () => await Client.SendAsync(new Compact((await Client.PutAsync(new Put("a", default))).Revision)));
        var failure = await Assert.ThrowsAsync<PaxiFailedException>(() => ExportAsync(file, (_, _, _) => FailAfter()));
        Assert.Matches("is compacted.*1.1: refused$", failure.Reply.Error);
        Assert.Throws<InvalidDataException>(new ExportReader(file).Check);
    }

    private static RangeSnapshotPage FirstKey(long revision, bool isInOrder) =>
        new(revision, [new RangeSnapshotEntry(Keys[0], new byte[ValueBytes], 0)], isInOrder);

    private static async IAsyncEnumerable<RangeSnapshotPage> FailAfter(params RangeSnapshotPage[] pages)
    {
        foreach (var page in pages)
        {
            yield return page;
        }

        await Task.FromException(new IOException("1.1: refused"));
    }

    private Task<ExportSummary> ExportAsync(Stream file, RangeSnapshotSource frozen) =>
        new RevisionExport(Client, frozen, file, isSealed: false)
            .WriteAsync(new Scan(KeyRange.All), CancellationToken.None);
}
