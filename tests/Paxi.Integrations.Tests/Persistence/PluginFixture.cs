using System.Collections.Immutable;
using Akka.Persistence.Journal;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Persistence;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

/// <summary>One replica and one application for all tests of the plugins, which run one after the other.</summary>
public sealed class PluginFixture : IAsyncLifetime
{
    // Actor systems block threads of the pool while they start and stop.
    static PluginFixture() => ThreadPool.SetMinThreads(32, 32);

    internal static string[] AwkwardNames =>
    [
        "a", "a/", "a%2F", "A", "a0", "a\0", "a/highest", "a/events/0000000000000000001", "a\ud800", "a\udc80",
        "a\ufffd", "ä 😀\n", new('x', 5000), new('x', 5001),
    ];

    internal InMemoryReplica Replica { get; private set; } = null!;

    internal IPaxiClient Store => Replica.Client;

    internal Line Line { get; private set; } = null!;

    internal Application App { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Replica = await StartReplicaAsync("paxos");
        Line = new Line(Store);
        App = await Application.StartAsync(akka => akka.WithPaxiPersistence(new PaxiPersistenceOptions
        {
            Client = Line,
            StartupTimeout = Eventually.WaitTimeout,
            ConfigureJournal = journal => journal.AddEventAdapter<Adapter>("words", [typeof(Words)]),
        }));
    }

    public async Task DisposeAsync()
    {
        await App.DisposeAsync();
        await Replica.DisposeAsync();
    }

    internal static Task<InMemoryReplica> StartReplicaAsync(string algorithm, string settings = "") =>
        InMemoryReplica.StartAsync(ProtocolList.Find(algorithm), settings: $"client.timeout = 60s\n{settings}");

    internal Task<long> CountAsync(string prefix) => Store.CountAsync(KeyRange.Prefix($"akka/persistence/{prefix}"));

    /// <summary>Discards the history of all earlier writes.</summary>
    internal async Task CompactAsync() =>
        await Store.SendAsync(new Compact((await Store.PutAsync(new("compacted", new byte[1]))).Revision));

    /// <summary>Answers the next matching command with an unknown outcome, and returns it without sending it.</summary>
    internal Task<Command> WithholdAsync(Func<Command, bool> matches)
    {
        var held = new TaskCompletionSource<Command>(TaskCreationOptions.RunContinuationsAsynchronously);
        Line.Intercept = command => matches(command) && held.TrySetResult(command) ? Task.FromResult(Line.Lost) : null;
        return held.Task.WaitAsync(Eventually.WaitTimeout);
    }

    /// <summary>Runs an action before the next matching command is sent.</summary>
    internal void Before(Func<Command, bool> matches, Func<Task> action)
    {
        Line.Intercept = command => matches(command) ? SendAsync(command) : null;

        async Task<Reply> SendAsync(Command command)
        {
            Line.Intercept = null;
            await action();
            return await Store.SendAsync(command);
        }
    }

    internal sealed record Words(string Text);

    private sealed class Adapter : IEventAdapter
    {
        public string Manifest(object evt) => "v2";

        public object ToJournal(object evt) => evt is Words { Text: "" }
            ? throw new FormatException("no words")
            : new Tagged(evt, ImmutableHashSet.Create("tag"));

        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Create(((Words)evt).Text.Split(' ').Select(word => (object)$"{word}-{manifest}"));
    }
}

[CollectionDefinition(nameof(PluginFixture))]
public sealed class PluginTests : ICollectionFixture<PluginFixture>;
