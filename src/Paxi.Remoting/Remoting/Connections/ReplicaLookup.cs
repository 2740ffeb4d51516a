using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;

namespace Paxi.Actors.Remoting;

/// <summary>A replica's process, as it has described itself.</summary>
/// <param name="Links">Its links actor. The reference has that actor's UID, so it reaches no other process.</param>
internal sealed record DescribedReplica(IActorRef Links, ClusterInfo Info);

/// <summary>
/// Asks the process at an address which cluster it is in, with messages that work on every transport. It uses no actor
/// selections, because Akka's <c>untrusted-mode</c> drops them.
/// </summary>
internal static class ReplicaLookup
{
    private const string EmbeddedParent = $"/user/{EmbeddedActors.Name}/";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <returns>Null if no replica answers. It never throws.</returns>
    public static async Task<DescribedReplica?> FindAsync(
        ExtendedActorSystem system, Address address, CancellationToken cancellation)
    {
        try
        {
            var links = await FindActorAsync(EmbeddedParent + ActorNames.Links).ConfigureAwait(false)
                ?? await FindActorAsync($"/user/{ActorNames.Links}").ConfigureAwait(false);
            if (links is null || await DescribeAsync(RosterBeside(links)).ConfigureAwait(false) is not { } info)
            {
                return null;
            }

            // The process may have been replaced in between. If its links still answer, the description is its own.
            return await IdentifyAsync(links).ConfigureAwait(false) is null ? null : new DescribedReplica(links, info);
        }
        catch (Exception silence)
            when (silence is AskTimeoutException or OperationCanceledException or SchedulerException)
        {
            return null;
        }

        IActorRef At(string path) => system.Provider.ResolveActorRef($"{address}{path}");

        // The answer has the address that the process announces, which may not be the one that leads to it.
        async Task<IActorRef?> FindActorAsync(string path) =>
            await IdentifyAsync(At(path)).ConfigureAwait(false) is { Path.Uid: not ActorCell.UndefinedUid and var uid }
                ? At(string.Create(CultureInfo.InvariantCulture, $"{path}#{uid}"))
                : null;

        async Task<IActorRef?> IdentifyAsync(IActorRef actor) =>
            (await AskAsync(actor, new Identify(null)).ConfigureAwait(false) as ActorIdentity)?.Subject;

        // A path without an actor does not answer the question, so the lookup would last until its timeout.
        async Task<ClusterInfo?> DescribeAsync(string path) =>
            await FindActorAsync(path).ConfigureAwait(false) is { } roster
            && await AskAsync(roster, ClusterInfo.Question).ConfigureAwait(false) is string json
                ? ClusterInfo.Parse(json)
                : null;

        Task<object> AskAsync(IActorRef actor, object question) => actor.Ask<object>(question, Timeout, cancellation);
    }

    /// <summary>In an application's actor system, the top-level name may belong to the application.</summary>
    private static string RosterBeside(IActorRef links) => links.Path switch
    {
        { Parent.Name: EmbeddedActors.Name } => EmbeddedParent + ClusterInfo.ActorName,
        var path when ContactChannel.SystemOf(path.Address) == PaxiSettings.SystemName =>
            $"/user/{ClusterInfo.ActorName}",
        _ => $"/user/{EmbeddedActors.Name}-{ClusterInfo.ActorName}",
    };
}
