using System.Security.Cryptography;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Hosting;
using Paxi.Persistence;

namespace Paxi.Processes.Tests;

/// <summary>An application whose actors persist events of 200 bytes.</summary>
internal sealed class PersistenceHost(IHost host) : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly byte[] Event = RandomNumberGenerator.GetBytes(200);

    public ActorSystem System { get; } = host.Services.GetRequiredService<ActorSystem>();

    public static Task<PersistenceHost> StartAsync(ProcessCluster cluster)
    {
        var connection = new PaxiConnectionOptions { File = cluster.ConfigurationFile, Timeout = Timeout };
        return StartAsync(akka => akka.WithPaxiPersistence(new PaxiPersistenceOptions { Connection = connection }));
    }

    public static Task<PersistenceHost> StartAsync(Action<AkkaConfigurationBuilder> configure) => Task.Run(async () =>
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("shop", akka => configure(akka.AddHocon("""
            akka.loglevel = WARNING
            akka.persistence.journal-plugin-fallback.replay-filter.mode = "off"
            akka.persistence.journal-plugin-fallback.recovery-event-timeout = 2m
            """, HoconAddMode.Prepend)));
        var host = builder.Build();
        await host.StartAsync();
        return new PersistenceHost(host);
    });

    /// <summary>The actor persists a number of events, or until a cancellation, and answers with its total.</summary>
    public IActorRef StartWriter(string id, string? tag = null) =>
        System.ActorOf(Props.Create<Writer>(id, tag is null ? Event : new Tagged(Event, [tag])));

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }

    private sealed class Writer(string id, object payload) : UntypedPersistentActor
    {
        private long _events;

        public override string PersistenceId => id;

        protected override void OnRecover(object message) => _events += message is RecoveryCompleted ? 0 : 1;

        protected override void OnCommand(object message)
        {
            switch (message)
            {
                case CancellationTokenSource { IsCancellationRequested: false }:
                    Persist(payload, _ =>
                    {
                        _events++;
                        Self.Forward(message);
                    });
                    break;
                case int count:
                    for (; count > 0; count--)
                    {
#pragma warning disable AK1006 // PersistAll would store one value, which Paxi recovers faster.
                        Persist(payload, _ => _events++);
#pragma warning restore AK1006
                    }

                    Self.Forward("written");
                    break;
                default:
                    Sender.Tell(_events);
                    break;
            }
        }
    }
}
