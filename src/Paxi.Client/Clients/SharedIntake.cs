using System.Runtime.CompilerServices;
using Akka.Actor;

namespace Paxi.Actors.Clients;

/// <summary>
/// The intake of all clients that an application creates around one client actor. The actor keeps each of its watchers
/// alive, so they share one watch, which refers to them weakly. Thread-safe.
/// </summary>
internal sealed class SharedIntake
{
    private static readonly ConditionalWeakTable<IActorRef, SharedIntake> ByActor = [];

    private readonly ConditionalWeakTable<PaxiClient, object?> _clients = [];
    private readonly ClientIntake _intake;

    private SharedIntake(IActorRef actor)
    {
        _intake = new ClientIntake(actor);
        _ = CloseWithActorAsync(actor);
    }

    /// <summary>When the client's actor stops, the intake is closed and the client is disposed of.</summary>
    public static ClientIntake For(PaxiClient client)
    {
        var shared = ByActor.GetOrAdd(client.Actor, static actor => new SharedIntake(actor));
        shared._clients.AddOrUpdate(client, null);
        return shared._intake;
    }

    private async Task CloseWithActorAsync(IActorRef actor)
    {
        await actor.WatchAsync().ConfigureAwait(false);
        _intake.Close();
        foreach (var (client, _) in _clients)
        {
            await client.DisposeAsync().ConfigureAwait(false);
        }
    }
}
