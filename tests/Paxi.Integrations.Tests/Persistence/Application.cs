using Akka;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Persistence;
using Reactive.Streams;

namespace Paxi.Integrations.Tests.Persistence;

/// <summary>A hosted actor system with persistence plugins.</summary>
internal sealed class Application(IHost host) : IAsyncDisposable
{
    public ActorSystem System { get; } = host.Services.GetRequiredService<ActorSystem>();

    public PersistenceExtension Plugins => Akka.Persistence.Persistence.Instance.Apply(System);

    public PaxiReadJournal Queries => System.ReadJournalFor<PaxiReadJournal>(PaxiReadJournal.Identifier);

    public static Task<Application> StartAsync(
        Action<AkkaConfigurationBuilder> configure, string? connectionString = null) => Task.Run(async () =>
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:paxi", connectionString)]);
        builder.Services.AddAkka("shop", akka => configure(akka.AddHocon("""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.persistence.journal-plugin-fallback.recovery-event-timeout = 2m
            """, HoconAddMode.Prepend)));
        var host = builder.Build();
        var application = new Application(host);
        try
        {
            await host.StartAsync();
            return application;
        }
        catch
        {
            await application.DisposeAsync();
            throw;
        }
    });

    public async Task<Entity> RecoverAsync(string id, Recovery? recovery = null)
    {
        var entity = new Entity(System, id, recovery);
        await entity.ExpectAsync<RecoveryCompleted>();
        return entity;
    }

    /// <summary>What a new actor recovers, as in <c>2:b 3:c highest:3</c>.</summary>
    public async Task<string> ReplayAsync(string id, Recovery? recovery = null)
    {
        var entity = await RecoverAsync(id, recovery);
        System.Stop(entity.Actor);
        return string.Join(' ', entity.Recovered);
    }

    public async Task<IReadOnlyList<T>> RunAsync<T>(Source<T, NotUsed> query) =>
        await query.RunWith(Sink.Seq<T>(), System).WaitAsync(Eventually.WaitTimeout);

    public Task<IReadOnlyList<EventEnvelope>> TaggedAsync(string tag, Offset? offset = null) =>
        RunAsync(Queries.CurrentEventsByTag(tag, offset ?? Offset.NoOffset()));

    /// <summary>Requests one element, and waits for it and for the end of the stream.</summary>
    public Task CompletesAfterOneAsync<T>(Source<T, NotUsed> query)
    {
        var subscriber = new RequestsOne<T>();
        query.RunWith(Sink.FromSubscriber(subscriber), System);
        return Task.WhenAll(subscriber.Element.Task, subscriber.End.Task).WaitAsync(Eventually.WaitTimeout);
    }

    public Task<object> AskSnapshotStoreAsync(object request) =>
        Plugins.SnapshotStoreFor("").Ask(request, Eventually.WaitTimeout);

    public async ValueTask DisposeAsync()
    {
        await System.Terminate();
        host.Dispose();
    }

    private sealed class RequestsOne<T> : ISubscriber<T>
    {
        public TaskCompletionSource Element { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource End { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnSubscribe(ISubscription subscription) => subscription.Request(1);

        public void OnNext(T element) => Element.SetResult();

        public void OnError(Exception cause) => End.SetException(cause);

        public void OnComplete() => End.SetResult();
    }
}
