using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Paxi.Persistence;
using Xunit;

namespace Paxi.Processes.Tests;

public sealed class ReadModelTests
{
    [Fact]
    public async Task An_offset_resumes_after_a_failover_and_after_a_restore_that_loses_its_event()
    {
        await using var old = new ProcessCluster(3);
        await using var young = new ProcessCluster(1);
        await Task.WhenAll(old.StartAllAsync(), young.StartAllAsync());
        var file = Path.Combine(old.Directory, "keys.backup");
        await using var before = await PersistenceHost.StartAsync(old);
        var live = Queries(before).EventsByTag("t", null).Take(41).RunWith(Sink.Seq<EventEnvelope>(), before.System);
        await PersistAsync(before, "a", 10);
        var leader = await old.UntilLeaderAsync();
        await Task.WhenAll(PersistAsync(before, "a", 15), PersistAsync(before, "b", 15), old.KillAsync(leader));
        await BackupTests.RunAsync(old, "backup", file);
        await PersistAsync(before, "lost", 1);
        var seen = await live.WaitAsync(PersistenceHost.Timeout);
        Assert.Equal(seen.Select(Position), await ResumeAsync(before, null));
        await old.KillAllAsync();

        await BackupTests.RunAsync(young, "restore", file);
        await using var after = await PersistenceHost.StartAsync(young);
        await PersistAsync(after, "a", 1);
        var added = Assert.Single(await ResumeAsync(after, seen[^1].Offset));
        Assert.Equal(("a", 26), (added.Id, added.SequenceNr));
        Assert.Equal(seen.Take(5..^1).Select(Position).Append(added), await ResumeAsync(after, seen[4].Offset));
        var ids = await Queries(after).CurrentPersistenceIds().RunWith(Sink.Seq<string>(), after.System);
        Assert.Equal(["a", "b"], ids);
    }

    private static PaxiReadJournal Queries(PersistenceHost host) =>
        host.System.ReadJournalFor<PaxiReadJournal>(PaxiReadJournal.Identifier);

    private static (string, long, long) Position(EventEnvelope one) =>
        (one.PersistenceId, one.SequenceNr, ((Sequence)one.Offset).Value);

    private static async Task<IEnumerable<(string Id, long SequenceNr, long Offset)>> ResumeAsync(
        PersistenceHost host, Offset? offset) =>
        (await Queries(host).CurrentEventsByTag("t", offset).RunWith(Sink.Seq<EventEnvelope>(), host.System))
            .Select(Position);

    private static async Task PersistAsync(PersistenceHost host, string id, int events)
    {
        var writer = host.StartWriter(id, "t");
        for (; events > 0; events--)
        {
            await writer.Ask<long>(1, PersistenceHost.Timeout);
        }
    }
}
