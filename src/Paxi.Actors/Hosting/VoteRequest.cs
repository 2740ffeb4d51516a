using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Hosting;

/// <summary>Asks the voters to add this replica. They apply their rules, and add it when it has caught up.</summary>
/// <param name="system">The actor system in which the replica runs.</param>
/// <param name="epoch">The newest epoch that the replica knows.</param>
/// <param name="peers">The addresses to ask, which are read again for each attempt.</param>
internal sealed class VoteRequest(
    ActorSystem system, PaxiSettings settings, ReplicaId self, Func<Epoch> epoch, Func<IEnumerable<Address>> peers)
{
    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    /// <summary>The epoch of the replica at an address; null if it does not answer soon.</summary>
    public static Task<EpochView?> AskEpochAsync(ActorSystem system, Address address, CancellationToken cancellation) =>
        AskAsync<EpochView>(system, address, EpochRequest.Instance, s_askTimeout, cancellation);

    /// <summary>Waits until another voter may be stopped. In a chain, that is some seconds after the change.</summary>
    public async Task UntilVotingAsync(CancellationToken cancellation)
    {
        while (!HasVote(epoch(), self) || !epoch().Involves(self))
        {
            await Task.Delay(s_pause, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Whether a replica whose journal gives it a vote was removed while it was stopped. Waits until the replica has
    /// learned of its removal, or a majority confirms its vote. Fewer voters may have been removed together with it.
    /// </summary>
    public async Task<bool> WasRemovedAsync(CancellationToken cancellation)
    {
        for (var own = epoch(); EpochJournal.HasLastingVote(own, self); own = epoch())
        {
            var answers = await Task.WhenAll(peers().Select(peer => AskEpochAsync(system, peer, cancellation)))
                .ConfigureAwait(false);
            var current = answers.OfType<EpochView>().Where(view => view.Number >= own.Number).ToList();
            var isListed = current.TrueForAll(view => view.ToEpoch().Members.Contains(self));
            if (isListed && 2 * (current.Count + 1) > own.Voters.Length)
            {
                return false;
            }

            await Task.Delay(s_pause, cancellation).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Asks one voter after the other until the replica votes, or has gained and lost its vote.</summary>
    /// <param name="newcomers">The replicas that become voters together, including this one.</param>
    /// <param name="refused">Gets each refusal that has a new reason.</param>
    public async Task RunAsync(
        Func<ReplicaId[]> newcomers, Task lost, Action<ChangeEnded> refused, CancellationToken cancellation)
    {
        var lastError = "";
        for (var turn = 0; !HasVote(epoch(), self) && !lost.IsCompleted; turn++)
        {
            var answer = peers().ToArray() is [_, ..] known
                ? await AddAsync(known[turn % known.Length], newcomers(), cancellation).ConfigureAwait(false)
                : null;
            if (answer is { Error: { } error } && error != lastError && !IsAddedDespite(answer))
            {
                lastError = error;
                refused(answer);
            }

            await Task.Delay(s_pause, cancellation).ConfigureAwait(false);
        }
    }

    private static bool HasVote(Epoch epoch, ReplicaId id) => !epoch.IsJoint && epoch.Voters.Contains(id);

    private static async Task<T?> AskAsync<T>(
        ActorSystem system, Address address, object message, TimeSpan timeout, CancellationToken cancellation)
        where T : class
    {
        try
        {
            // An application may have an actor of its own at /user/replica, unless its system is named like a node's.
            var replica = system.ActorSelection($"{address}/user/{EmbeddedActors.Name}/{ReplicaHandle.ReplicaName}");
            if (address.System == PaxiSettings.SystemName
                || await replica.Ask<object>(new Identify(null), s_askTimeout, cancellation).ConfigureAwait(false)
                    is not ActorIdentity { Subject: not null })
            {
                replica = system.ActorSelection($"{address}/user/{ReplicaHandle.ReplicaName}");
            }

            return await replica.Ask<object>(message, timeout, cancellation).ConfigureAwait(false) as T;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    /// <summary>An earlier request, or that of another newcomer, may have added this replica.</summary>
    private bool IsAddedDespite(ChangeEnded refusal) => HasVote(epoch(), self) || refusal.Epoch.Voters.Contains(self);

    /// <summary>A change may take long, so a quick request first checks that the voter is up.</summary>
    private async Task<ChangeEnded?> AddAsync(Address voter, ReplicaId[] newcomers, CancellationToken cancellation)
    {
        var timeout = EpochOptions.Create(settings.Section).ChangeTimeout + s_askTimeout;
        return await AskEpochAsync(system, voter, cancellation).ConfigureAwait(false) is null ? null
            : await AskAsync<ChangeEnded>(system, voter, new ChangeMembers(newcomers, []), timeout, cancellation)
                .ConfigureAwait(false);
    }
}
