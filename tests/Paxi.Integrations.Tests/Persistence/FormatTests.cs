using CsCheck;
using Paxi.Persistence;
using Paxi.Tests;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

[Collection(nameof(PluginFixture))]
[Trait("Category", "medium")]
public sealed class FormatTests(PluginFixture fixture)
{
    private static readonly Gen<string> Texts = Property.Text(["a", "ä", "😀", "\0"], 0, 4);

    private static readonly Gen<EventRecord> Records = Gen.Select(
        Gen.Long[1, long.MaxValue - 9], Gen.Long[0, long.MaxValue], Texts,
        Gen.Select(Texts, Gen.Int, Texts, Gen.Byte.Array[0, 200],
            static (manifest, id, type, bytes) => (manifest, new Payload(id, type, bytes))).Array[1, 5],
        static (first, time, writer, events) => new EventRecord(first, time, writer, events));

    /// <summary>These keys and values must stay readable. Add a sample for a new format.</summary>
    [Fact]
    public async Task Format1IsReadAndAnUnknownFormatIsNamed()
    {
        const string snapshot = "0000000000000000001-0621355968000000000-00112233445566778899aabbccddeeff";
        await fixture.Store.SetAsync("akka/persistence/format%2F1/highest", "0000000000000000004");
        await SetAsync($"snapshots/{snapshot}", "01 09 01000000 00 03 22");
        await SetAsync($"chunks/{snapshot}/0000000000000000007", "73 22");
        await SetAsync("events/0000000000000000002-0000000000000000002", "01 02 00 0177 01 00 01000000 00 03226222");
        await SetAsync(
            "events/0000000000000000004", "01 03 00 0177 02 00 01000000 00 03226322 00 01000000 00 03226422");
        Assert.Equal("snapshot:1:s 2:b 3:c 4:d highest:4", await fixture.App.ReplayAsync("format/1"));

        await SetAsync("events/0000000000000000004", "02");
        var failed = await new Entity(fixture.App.System, "format/1").ExpectAsync<Entity.Failed>();
        Assert.Contains("events/0000000000000000004': it has format 2", failed.Cause.Message, StringComparison.Ordinal);

        Task SetAsync(string key, string hex) => fixture.Store.SetAsync(
            $"akka/persistence/format%2F1/{key}", Convert.FromHexString(string.Concat(hex.Split(' '))));
    }

    [Fact]
    public async Task Format1OfTheTagIndexIsRead()
    {
        const string two = "0000000000000000002", nine = "0000000000000000009";
        await fixture.Store.SetAsync("sample/%offset", nine);
        await fixture.Store.SetAsync("sample/%%0123/id", "long%2F");
        await SetAsync($"%tags/t%2F/{nine}", "01 0165 02 30");
        await SetAsync($"e/tags/{two}-{nine}", "01 02 02 0474253246 0175 02 020001 00");
        await SetAsync($"e/events/{two}", "01 01 00 0177 02 00 01000000 00 03226122 00 01000000 00 03226222");
        await using var app = await Application.StartAsync(akka =>
            akka.WithPaxiPersistence(new PaxiPersistenceOptions { Client = fixture.Store, Prefix = "sample/" }));

        var found = Assert.Single(await app.TaggedAsync("t/"));
        Assert.Equal("8 e 1 a", $"{found.Offset} {found.PersistenceId} {found.SequenceNr} {found.Event}");
        Assert.Equal(["t/", "u"], found.Tags);
        Assert.Equal(["long/"], await app.RunAsync(app.Queries.CurrentPersistenceIds()));

        await SetAsync($"%tags/t%2F/{nine}", "02");
        var fault = await Assert.ThrowsAnyAsync<Exception>(() => app.TaggedAsync("t/"));
        Assert.Contains($"{nine}': it has format 2", fault.Message, StringComparison.Ordinal);

        Task SetAsync(string key, string hex) =>
            fixture.Store.SetAsync($"sample/{key}", Convert.FromHexString(string.Concat(hex.Split(' '))));
    }

    [Fact]
    public void ARecordIsDecodedAsItWasEncoded() => Records.ForAll(300, static record =>
        Assert.Equal(Describe(record), Describe(EventRecord.Decode("key", record.Encode()))));

    [Fact]
    public void ATruncatedOrExtendedRecordIsRefused() => Gen.Select(Records, Gen.Int[0, 9999]).ForAll(300, static one =>
    {
        var bytes = one.Item1.Encode();
        Assert.Throws<InvalidDataException>(() => EventRecord.Decode("key", bytes[..(one.Item2 % bytes.Length)]));
        Assert.Throws<InvalidDataException>(() => EventRecord.Decode("key", (byte[])[.. bytes.Span, 0]));
    });

    private static IEnumerable<object> Describe(EventRecord record) => record.Events.Select(one => (object)(
        record.First, record.Timestamp, record.WriterGuid, one.Manifest,
        one.Payload.SerializerId, one.Payload.Manifest, Convert.ToHexString(one.Payload.Bytes.Span)));
}
