using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Persistence;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// Applications read what they stored with a release. The samples are written only when a release is recorded.
/// </summary>
public sealed class ApplicationDataTests : IDisposable
{
    /// <summary>Enough keys for both a snapshot and a log, in the order of their bytes.</summary>
    private static readonly string[] BinaryKeys =
        [.. Enumerable.Range(0, 60).Select(static index => $"k\0é{(char)(0xDC80 + index)}")];

    /// <summary>It is stored in two chunks.</summary>
    private static readonly string LargeSnapshot = string.Concat(Enumerable.Repeat("0123456789", 60_000));

    private readonly string _folder = Directory.CreateTempSubdirectory("paxi-released-").FullName;

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public Task Binary_keys_are_read_back(string algorithm) => CheckAsync(
        "binary-keys", algorithm,
        write: static async client =>
        {
            foreach (var (index, key) in BinaryKeys.Index())
            {
                await client.PutAsync(new Put(key, Encoding.UTF8.GetBytes($"v{index}")), CancellationToken.None);
            }

            await client.DeleteAsync(BinaryKeys[0]);
        },
        read: static async client =>
        {
            var entries = await client.ScanAsync(KeyRange.All, 0, CancellationToken.None).ToListAsync();
            Assert.Equal(
                BinaryKeys.Select(static (key, index) => (key, $"v{index}")).Skip(1),
                entries.Select(static entry => (entry.Key, entry.Text)));
            Assert.Equal("v59", (await client.GetEntryAsync(BinaryKeys[^1], CancellationToken.None))?.Text);
        });

    [Fact]
    public Task Persistent_actors_recover_their_events_and_snapshots() => CheckAsync(
        "persistence", "paxos",
        write: static client => WithPluginsAsync(client, static async system =>
        {
            await SendAsync(system, "events/é", new Append("a"), new Append("b", "c", "d"), new Trim(2));
            await SendAsync(system, "small", new Append("a"), new Save("state"), new Append("b"));
            await SendAsync(system, "large", new Append("a", "b"), new Save(LargeSnapshot), new Trim(2));
        }),
        read: static client => WithPluginsAsync(client, static async system =>
        {
            Assert.Equal(["3: c", "4: d", "5: new"], await SendAsync(system, "events/é", new Append("new")));
            Assert.Equal(["snapshot 1: state", "2: b", "3: new"], await SendAsync(system, "small", new Append("new")));
            Assert.Equal(
                [$"snapshot 2: {LargeSnapshot}", "3: new"], await SendAsync(system, "large", new Append("new")));
        }));

    [Fact]
    public async Task Tagged_events_keep_their_offsets_and_new_ones_follow()
    {
        await ExtractAsync(Released.PathOf("0.5.0", "applications/tagged-events-paxos.tar.gz"), _folder);
        var sample = Path.Combine(_folder, "persistence-sample");
        var expected = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(sample, "expected.json")))!;
        var data = Path.Combine(sample, "data");
        await WithReplicasAsync(3, "paxos", data, client => WithPluginsAsync(client, ReadAsync));

        async Task ReadAsync(ActorSystem system)
        {
            var journal = system.ReadJournalFor<PaxiReadJournal>(PaxiReadJournal.Identifier);
            Assert.Equal(
                expected["persistence_ids"]!.AsArray().Select(static id => (string)id!).Order(StringComparer.Ordinal),
                (await ToListAsync(system, journal.CurrentPersistenceIds())).Order(StringComparer.Ordinal));
            foreach (var (tag, rows) in expected["by_tag"]!.AsObject())
            {
                var found = await ToListAsync(system, journal.CurrentEventsByTag(tag, Offset.NoOffset()));
                Assert.Equal(
                    rows!.AsArray().Select(row => ((long)row![0]!, (string)row[1]!, (long)row[2]!, EventOf(row))),
                    found.Select(static one =>
                        (((Sequence)one.Offset).Value, one.PersistenceId, one.SequenceNr, (string)one.Event)));
            }

            var last = Offset.Sequence((long)expected["by_tag"]!["cart"]!.AsArray()[^1]![0]!);
            await SendAsync(system, "cart-bob", new Tagged("new", ["cart"]));
            var added = Assert.Single(await ToListAsync(system, journal.CurrentEventsByTag("cart", last)));
            Assert.Equal(("cart-bob", 6, "new"), (added.PersistenceId, added.SequenceNr, (string)added.Event));
        }

        string EventOf(JsonNode row) =>
            (string)expected["events"]![(string)row[1]!]!.AsArray().Single(one => (long)one![0]! == (long)row[2]!)![1]!;
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private async Task CheckAsync(
        string subject, string algorithm, Func<PaxiClient, Task> write, Func<PaxiClient, Task> read)
    {
        var name = $"applications/{subject}-{algorithm}.tar.gz";
        if (Released.IsRecording)
        {
            var data = Path.Combine(_folder, "recorded");
            await WithReplicasAsync(1, algorithm, data, write);
            Directory.CreateDirectory(Released.PathOf(Released.Previous, "applications"));
            await using var sample =
                new GZipStream(File.Create(Released.PathOf(Released.Previous, name)), CompressionLevel.SmallestSize);
            await TarFile.CreateFromDirectoryAsync(data, sample, includeBaseDirectory: false);
        }

        foreach (var release in Released.With(name))
        {
            var data = Directory.CreateDirectory(Path.Combine(_folder, release)).FullName;
            await ExtractAsync(Released.PathOf(release, name), data);
            await WithReplicasAsync(1, algorithm, data, read);
        }
    }

    private static async Task ExtractAsync(string archive, string folder)
    {
        await using var sample = new GZipStream(File.OpenRead(archive), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(sample, folder, overwriteFiles: false);
    }

    private static async Task<IReadOnlyList<T>> ToListAsync<T>(ActorSystem system, Source<T, Akka.NotUsed> query) =>
        await query.RunWith(Sink.Seq<T>(), system.Materializer()).WaitAsync(LocalCluster.Timeout);

    private static async Task WithReplicasAsync(int count, string algorithm, string data, Func<PaxiClient, Task> use)
    {
        await using var cluster = await LocalCluster.StartAsync(count, $$"""
            algorithm = {{algorithm}}, journal = disk, data = "{{data.Replace('\\', '/')}}"
            snapshot { every-slots = 40, retain-slots = 10 }
            """);
        await cluster.UntilRevisionsBeginAsync();
        await using var client = PaxiClient.Connect(cluster.Settings);
        await use(client);
    }

    private static async Task WithPluginsAsync(PaxiClient client, Func<ActorSystem, Task> use)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("application", akka => akka
            .AddHocon("akka { loglevel = ERROR, stdout-loglevel = ERROR }", HoconAddMode.Prepend)
            .WithPaxiPersistence(new PaxiPersistenceOptions { Client = client }));
        using var host = builder.Build();
        await host.StartAsync();
        try
        {
            await use(host.Services.GetRequiredService<ActorSystem>());
        }
        finally
        {
            await host.StopAsync();
        }
    }

    /// <returns>What the entity has recovered and appended, with the sequence numbers.</returns>
    private static async Task<List<string>> SendAsync(ActorSystem system, string id, params object[] commands)
    {
        var entity = system.ActorOf(Props.Create(() => new Entity(id)));
        List<string> history = [];
        foreach (var command in commands)
        {
            history = await entity.Ask<List<string>>(command, LocalCluster.Timeout);
        }

        return history;
    }

    private sealed record Append(params string[] Events);

    private sealed record Save(string State);

    private sealed record Trim(long To);

    private sealed class Entity(string id) : UntypedPersistentActor
    {
        private readonly List<string> _history = [];
        private IActorRef _caller = ActorRefs.Nobody;

        public override string PersistenceId => id;

        protected override void OnRecover(object message)
        {
            if (message is SnapshotOffer offer)
            {
                _history.Add($"snapshot {offer.Metadata.SequenceNr}: {offer.Snapshot}");
            }
            else if (message is not RecoveryCompleted)
            {
                _history.Add($"{LastSequenceNr}: {message}");
            }
        }

        protected override void OnCommand(object message)
        {
            switch (message)
            {
                case Append append:
                    PersistAll(append.Events, OnRecover);
                    DeferAsync(Sender, caller => caller.Tell(_history.ToList()));
                    break;
                case Tagged tagged:
                    Persist(tagged, _ => Sender.Tell(_history.ToList()));
                    break;
                case Save save:
                    _caller = Sender;
                    SaveSnapshot(save.State);
                    break;
                case Trim trim:
                    _caller = Sender;
                    DeleteMessages(trim.To);
                    break;
                case SaveSnapshotSuccess or DeleteMessagesSuccess:
                    _caller.Tell(_history.ToList());
                    break;
                default:
                    Unhandled(message);
                    break;
            }
        }
    }
}
