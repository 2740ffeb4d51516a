using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.Serialization;
using System.Text.RegularExpressions;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Persistence;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

[Collection(nameof(PluginFixture))]
[Trait("Category", "medium")]
public sealed class TagQueryTests(PluginFixture fixture) : IDisposable
{
    private readonly string _id = Guid.NewGuid().ToString("N");
    private readonly string _tag = Guid.NewGuid().ToString("N");

    private Application App => fixture.App;

    public void Dispose() => (fixture.Line.Intercept, fixture.Line.OnSend) = (null, null);

    [Fact]
    public async Task EveryOffsetResumesAfterItsEventInTheOrderOfCommits()
    {
        var (one, other) = (await App.RecoverAsync(_id), await App.RecoverAsync($"{_id}/other"));
        await one.PersistAsync(Tag("a"), "untagged", new Tagged("b", [_tag, "red"]), new Tagged("x", ["red"]));
        await other.PersistEach(Tag("c"), "untagged", Tag("d")).ExpectStoredAsync(3);
        await one.PersistAsync(Tag("e"));
        await fixture.CompactAsync();

        var all = await App.TaggedAsync(_tag);
        Assert.Equal("1:a 3:b 1:c 3:d 5:e", Text(all));
        Assert.Equal([_tag, "red"], all[1].Tags.Order(StringComparer.Ordinal));
        foreach (var (index, envelope) in all.Index())
        {
            AssertSame(all.Skip(index + 1), await App.TaggedAsync(_tag, envelope.Offset));
        }

        AssertSame(all, await App.TaggedAsync(_tag, Offset.Sequence(long.MinValue)));
        var ahead = await Assert.ThrowsAsync<InvalidOperationException>(
            () => App.TaggedAsync(_tag, Offset.Sequence(8_000_000_000_000_000_000)));
        Assert.Contains("bump-revision --above 8000000000000001", ahead.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() => App.Queries.EventsByTag(_tag, Offset.TimeBasedUuid(Guid.NewGuid())));
        var byId = await App.RunAsync(App.Queries.CurrentEventsByPersistenceId($"{_id}/other", 0, 9));
        Assert.Equal([1, 0, 1], byId.Select(static envelope => envelope.Tags.Length));
    }

    [Fact]
    public async Task AnUnreadableEventIsNamedWithTheOffsetThatSkipsIt()
    {
        await (await App.RecoverAsync(_id)).PersistAsync(Tag("a"), Tag(new Unreadable { Number = 1 }), Tag("c"));

        var failure = await Assert.ThrowsAsync<SerializationException>(() => App.TaggedAsync(_tag));

        var named = Regex.Match(failure.Message, $@"^Event 2 of the persistence ID {_id}, at offset (\d+),");
        Assert.True(named.Success, failure.Message);
        var offset = long.Parse(named.Groups[1].Value, CultureInfo.InvariantCulture);
        Assert.Equal("3:c", Text(await App.TaggedAsync(_tag, Offset.Sequence(offset))));
    }

    [Fact]
    public async Task TheReadModelOfTheManualResumes()
    {
        var (system, entity, savedOffset) = (App.System, await App.RecoverAsync(_id), 0L);
        foreach (var item in "tea milk".Split(' '))
        {
            await entity.PersistAsync(new Tagged(item, ["cart"]));
            var updates = system.ReadJournalFor<PaxiReadJournal>(PaxiReadJournal.Identifier)
                .EventsByTag("cart", Offset.Sequence(savedOffset))
                .SelectAsync(1, envelope => SaveAsync(envelope.Event, ((Sequence)envelope.Offset).Value));
            Assert.Equal(item, Assert.Single(await App.RunAsync(updates.Take(1))));
        }

        Task<object> SaveAsync(object change, long offset)
        {
            savedOffset = offset;
            return Task.FromResult(change);
        }
    }

    [Fact]
    public async Task TagsNeverShareKeys()
    {
        string[] tags = ["", "highest", "a;b", "%%", .. PluginFixture.AwkwardNames];
        var id = $"{_id}\ud800%2F{new string('x', 800)}";
        await (await App.RecoverAsync(id)).PersistAsync([.. tags.Select(tag => (object)new Tagged("e", [tag]))]);
        foreach (var (index, tag) in tags.Index())
        {
            var found = Assert.Single(await App.TaggedAsync(tag));
            Assert.Equal((id, index + 1, tag), (found.PersistenceId, found.SequenceNr, Assert.Single(found.Tags)));
        }
    }

    [Theory]
    [InlineData(true, "1:a 2:b 3:c")]
    [InlineData(false, "1:a")]
    public async Task OnlyALiveQueryFollowsLaterEventsAlsoAcrossACompaction(bool isLive, string expected)
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistAsync(Tag("a"));
        fixture.Before(command => command is Scan scan && $"{scan.Range}".Contains(_tag), async () =>
        {
            await entity.PersistAsync(Tag("b"));
            await fixture.CompactAsync();
        });
        var query = isLive ? App.Queries.EventsByTag(_tag, null) : App.Queries.CurrentEventsByTag(_tag, null);
        Assert.Equal(expected, Text(await App.RunAsync(query.Take(3).SelectAsync(1, async envelope =>
        {
            await (envelope.Event is "b" ? entity.PersistAsync(Tag("c")) : Task.CompletedTask);
            return envelope;
        }))));
    }

    [Fact]
    public async Task ALiveQueryMissesNothingOfCompetingProcesses()
    {
        await using var second = await StartAsync(fixture.Store);
        var live = App.RunAsync(App.Queries.EventsByTag(_tag, null).Take(400));
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async index =>
        {
            var entity = await (index % 2 == 0 ? App : second).RecoverAsync($"{_id}-{index}");
            for (var count = 0; count < 10; count++)
            {
                await entity.PersistAsync(Tag("a"), Tag("b"));
            }
        }));
        var seen = await live;
        AssertSame(seen, await second.TaggedAsync(_tag));
        Assert.All(seen.Zip(seen.Skip(1)), two => Assert.True(two.First.Offset.CompareTo(two.Second.Offset) < 0));
        Assert.All(
            seen.GroupBy(static one => one.PersistenceId, static one => (int)one.SequenceNr),
            static numbers => Assert.Equal(Enumerable.Range(1, 20), numbers));
    }

    [Fact]
    public async Task WaitingAppendsShareTransactionsAndOnlyAnOutdatedWriterFails()
    {
        var (line, release) = (new Line(fixture.Store), new TaskCompletionSource());
        var sequencer = new TagSequencer($"{_id}/", App.System.Scheduler);
        line.Intercept = async command =>
        {
            await release.Task;
            return await fixture.Store.SendAsync(command);
        };
        var appends = Enumerable.Range(0, 300)
            .Select(index => AppendAsync(line, sequencer, $"{index}", index == 7 ? 2 : 1)).ToList();
        release.SetResult();
        await Assert.ThrowsAsync<InvalidOperationException>(() => appends[7]);
        appends.RemoveAt(7);
        await Task.WhenAll(appends);
        Assert.InRange(line.Replies.Count, 4, 5);
        Assert.Equal(299, await fixture.Store.CountAsync(KeyRange.Prefix($"{_id}/%tags/")));
    }

    [Theory]
    [InlineData(700_000, 49)]
    [InlineData(0, 0)]
    public async Task AnAppendThatExceedsTheQuotaDoesNotFailSmallerOnesThatFit(int freeBytes, int stored)
    {
        var (line, release) = (new Line(fixture.Store), new TaskCompletionSource());
        var sequencer = new TagSequencer($"{_id}/", App.System.Scheduler);
        var full = new Reply { Outcome = Outcome.Failed, Error = "full", Store = new StoreRefusal(StoreFault.Full, 0) };
        line.Intercept = async command =>
        {
            await release.Task;
            return BytesOf(command) > freeBytes ? full : await fixture.Store.SendAsync(command);
        };
        var appends = Enumerable.Range(0, 50)
            .Select(index => AppendAsync(line, sequencer, $"{index}", 1, index == 25 ? 900_000 : 1)).ToList();
        release.SetResult();
        await Assert.ThrowsAsync<StoreRefusedException>(() => Task.WhenAll(appends));
        Assert.Equal(stored, appends.Count(static append => append.IsCompletedSuccessfully));
        Assert.Equal(stored, await fixture.Store.CountAsync(KeyRange.Prefix($"{_id}/%tags/")));
        Assert.InRange(line.Replies.Count, 3, 5);

        static int BytesOf(Command command) => command is Conditional nested
            ? nested.Then.Concat(nested.Else).Sum(BytesOf)
            : (command as Put)?.Value.Length ?? 0;
    }

    [Theory]
    [InlineData(true, "1:late 2:b", "1:late highest:1")]
    [InlineData(false, "2:b", "highest:0")]
    public async Task AWriteWithAnUnknownOutcomeNeverAppearsBehindAReader(bool isFirst, string tagged, string journal)
    {
        var (late, other) = (await App.RecoverAsync(_id), await App.RecoverAsync($"{_id}-other"));
        await other.PersistAsync(new Tagged("a", ["sets the clock"]));
        var delayed = fixture.WithholdAsync(static command => command is Conditional);
        var failed = await late.Persist(Tag("late")).ExpectAsync<Entity.Failed>();
        Assert.IsType<PaxiUnknownOutcomeException>(failed.Cause);
        await (isFirst ? fixture.Store.SendAsync(await delayed) : Task.CompletedTask);
        await other.PersistAsync(Tag("b"));
        await fixture.Store.SendAsync(await delayed);
        Assert.Equal((tagged, journal), (Text(await App.TaggedAsync(_tag)), await App.ReplayAsync(_id)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AWriterThatOutlivesARestoreContinuesAboveTheLostOffsets(bool isColdCopy)
    {
        await using var replica = await PluginFixture.StartReplicaAsync("paxos");
        await using var app = await StartAsync(replica.Client);
        var entity = await app.RecoverAsync(_id);
        await entity.PersistAsync(Tag("a"));
        var saved = await replica.Client.GetStringAsync("akka/persistence/%offset");

        await replica.Client.SendAsync(new BumpRevision(8_000_000_000_000_000));
        if (!isColdCopy)
        {
            await replica.Client.SetAsync("akka/persistence/%offset", saved!);
        }

        await entity.PersistAsync(Tag("b"));
        var lostByAnotherWriter = Offset.Sequence(7_000_000_000_000_000_000);
        Assert.Equal("2:b", Text(await app.TaggedAsync(_tag, lostByAnotherWriter)));
    }

    [Fact]
    public async Task AnUnfinishedRestoreIsRefusedUntilItsMarkerIsGone()
    {
        const string Marker = "akka/persistence/%restoring";
        var (plain, tagged) = (await App.RecoverAsync($"{_id}-plain"), await App.RecoverAsync(_id));
        await tagged.PersistAsync(Tag("a"));
        await fixture.Store.SetAsync(Marker, "");
        try
        {
            Exception[] faults =
            [
                (await plain.Persist("b").ExpectAsync<Entity.Failed>()).Cause,
                (await tagged.Persist(Tag("b")).ExpectAsync<Entity.Failed>()).Cause,
                (await new Entity(App.System, _id).ExpectAsync<Entity.Failed>()).Cause,
                await Assert.ThrowsAsync<IOException>(() => App.TaggedAsync(_tag)),
                await Assert.ThrowsAsync<IOException>(() => App.RunAsync(App.Queries.CurrentPersistenceIds())),
            ];
            Assert.All(faults, static fault => Assert.Contains(Marker, fault.Message, StringComparison.Ordinal));
            Assert.Equal(PersistenceHealthStatus.Unhealthy, (await App.Plugins.CheckJournalHealthAsync("")).Status);
        }
        finally
        {
            await fixture.Store.DeleteAsync(Marker);
        }

        Assert.Equal(("1:a", "1:a highest:1"), (Text(await App.TaggedAsync(_tag)), await App.ReplayAsync(_id)));
    }

    [Fact]
    public async Task AnUnansweredQueryDoesNotClaimToHaveAnEffect()
    {
        _ = fixture.WithholdAsync(static command => command is Conditional);
        var fault = await Assert.ThrowsAsync<PaxiUnknownOutcomeException>(() => App.TaggedAsync(_tag));
        Assert.StartsWith("the read was not answered", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AQueryReadsOnlyWhatFollowsItsOffset()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistEach([.. Enumerable.Repeat(Tag("e"), 600)]).ExpectStoredAsync(600);
        var all = await App.TaggedAsync(_tag);
        var sent = new ConcurrentQueue<Command>();
        fixture.Line.OnSend = (command, _) => sent.Enqueue(command);
        Assert.Equal("599:e 600:e", Text(await App.TaggedAsync(_tag, all[^3].Offset)));
        var scan = Assert.Single(sent.OfType<Scan>(), scan => $"{scan.Range}".Contains(_tag));
        Assert.Equal(2, await fixture.Store.CountAsync(scan.Range));

        await entity.DeleteAsync(600);
        Assert.Equal((1, 0), await CountKeysAsync());
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task OnlyAWriteWhoseTagsExceedATransactionIsRejected()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistAsync([.. Enumerable.Repeat(Tag("e"), 5000)]);
        Assert.Equal((3, 1), await CountKeysAsync());
        await entity.PersistEach(Large(6500), Large(1), Large(1)).ExpectStoredAsync(3);
        var rejected = await entity.Persist(Large(7000)).ExpectAsync<Entity.Rejected>();
        Assert.Contains("fewer different tags", rejected.Cause.Message, StringComparison.Ordinal);
        Assert.Equal(5003, (await App.TaggedAsync(_tag)).Count);
        await entity.DeleteAsync(long.MaxValue);
        Assert.Equal((1, 0), await CountKeysAsync());
        Assert.Equal(0, await fixture.CountAsync("%tags/many-"));

        Tagged Large(int tags) =>
            new(new byte[1_048_000], Enumerable.Range(1, tags - 1).Select(tag => $"many-{tag:D10}").Append(_tag));
    }

    [Fact]
    public async Task ADeletionKeepsTheOtherOffsetsAndAnInterruptedOneIsFinishedByTheNext()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistAsync(Tag("a"), Tag("b"), Tag("c"));
        var all = await App.TaggedAsync(_tag);
        await entity.DeleteAsync(1);
        AssertSame(all.Skip(1), await App.TaggedAsync(_tag));

        // This deletes the record, and leaves its pointers.
        _ = fixture.WithholdAsync(static command => command is Conditional { Then: [DeleteRange, ..] });
        await entity.Do(actor => actor.DeleteMessages(3)).ExpectAsync<DeleteMessagesFailure>();
        Assert.Equal((2, 1), await CountKeysAsync());
        Assert.Empty(await App.TaggedAsync(_tag));

        await entity.PersistAsync("d");
        await entity.DeleteAsync(4);
        Assert.Equal((1, 0), await CountKeysAsync());
        await entity.PersistAsync(Tag("e"));
        Assert.Equal("5:e", Text(await App.TaggedAsync(_tag, all[^1].Offset)));
    }

    [Fact]
    public async Task TheIndexOfARemovedEntityDoesNotRepeatTheEventsOfItsSuccessor()
    {
        await (await App.RecoverAsync(_id)).PersistAsync(Tag("old"));
        await fixture.Store.DeleteRangeAsync(KeyRange.Prefix($"akka/persistence/{_id}/"));
        await (await App.RecoverAsync(_id)).PersistAsync(Tag("new"));
        Assert.Equal("1:new", Text(await App.TaggedAsync(_tag)));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task AUserOfThePrefixQueriesAndFreesAFullStore()
    {
        await using var replica = await PluginFixture.StartReplicaAsync("raft", """
            store.quota = 2m
            access.users.shop { token = t, keys = [{ prefix = "akka/persistence/", may = [read, write] }] }
            """);
        await using var client = new PaxiConnectionOptions
        {
            Replicas = { ["1.1"] = replica.Address },
            Token = "t",
            Timeout = Eventually.WaitTimeout,
        }.Connect();
        await using var app = await StartAsync(client);
        var (ids, live) = (app.Queries.PersistenceIds().Take(1), app.Queries.EventsByTag(_tag, null).Take(2));
        var following = Task.WhenAll(app.RunAsync(ids), app.RunAsync(live));
        await Eventually.TrueAsync(async () => !await WritesAsync());
        await following;

        var entity = await app.RecoverAsync(_id);
        Assert.Equal(entity.Recovered.Count - 1, (await app.TaggedAsync(_tag)).Count);
        Assert.Equal([_id], await app.RunAsync(app.Queries.CurrentPersistenceIds()));
        await entity.DeleteAsync(long.MaxValue);
        Assert.Equal(2, await replica.Client.CountAsync(KeyRange.All));
        await Eventually.TrueAsync(WritesAsync);

        async Task<bool> WritesAsync() => await (await app.RecoverAsync(_id, Recovery.None))
            .Persist(Tag(new byte[100_000])).ExpectAsync<object>() is long;
    }

    private static Task<Application> StartAsync(IPaxiClient client) =>
        Application.StartAsync(akka => akka.WithPaxiPersistence(new PaxiPersistenceOptions { Client = client }));

    private static string Text(IEnumerable<EventEnvelope> events) =>
        string.Join(' ', events.Select(static one => $"{one.SequenceNr}:{one.Event}"));

    /// <summary>An envelope compares its offset by reference, but its text has all values.</summary>
    private static void AssertSame(IEnumerable<EventEnvelope> expected, IEnumerable<EventEnvelope> actual) =>
        Assert.Equal(expected.Select(static one => $"{one}"), actual.Select(static one => $"{one}"));

    private Task AppendAsync(Line line, TagSequencer sequencer, string id, long number, int size = 1) =>
        new EventLog(line, $"{_id}/", id).AppendAsync(
            [new(number, number, new byte[size], new($"{_id}/", id, new(number, [[_tag]]), size))], sequencer, default);

    private Tagged Tag(object payload) => new(payload, [_tag]);

    private async Task<(long OfEntity, long OfTag)> CountKeysAsync() =>
        (await fixture.CountAsync($"{_id}/"), await fixture.CountAsync($"%tags/{_tag}/"));

    public sealed class Unreadable
    {
        public int Number { get; set; }

        [OnDeserialized]
        internal void Refuse(StreamingContext context) => throw new InvalidOperationException($"{Number} is not valid.");
    }
}
