using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>Asks one node about its replica.</summary>
/// <param name="claim">Sent to that replica first; null for none.</param>
internal delegate Task<SeedAnswer> NodeProbe(Address node, IdClaim? claim, CancellationToken cancellation);

/// <summary>
/// Refuses a start while the replica with the same ID runs at another address. The node would otherwise wait, and take
/// that replica's vote during its next restart.
/// </summary>
/// <param name="option">The option or setting that gave the ID.</param>
internal sealed class TakenIdCheck(
    ReplicaAddress self, string option, RefusalRecord record, NodeProbe probe, Action<string> warn)
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(2);

    /// <summary>Repeats the refusal of an earlier start.</summary>
    /// <exception cref="ConfigurationException">The ID was taken.</exception>
    public async Task RequireNoRecordAsync(CancellationToken cancellation)
    {
        if (self.Remote.Equals(record.Holder))
        {
            // The operator has given this node the holder's address, which is a deliberate step too.
            record.Clear(warn);
        }
        else if (record.IsTaken)
        {
            throw await RefuseAsync(record.Holder, ", as an earlier start found", cancellation).ConfigureAwait(false);
        }
    }

    /// <param name="previous">Where the replica has run so far; null if nowhere.</param>
    /// <param name="refusesUnknown">Whether to refuse for now if a listener there does not identify itself.</param>
    /// <exception cref="ConfigurationException">The ID is taken.</exception>
    public async Task RunAsync(Address? previous, ulong cluster, bool refusesUnknown, CancellationToken cancellation)
    {
        if (previous is null || previous.Equals(self.Remote))
        {
            return;
        }

        var answer = await probe(previous, claim: null, cancellation).ConfigureAwait(false);
        if (answer.IsReplica(self.Id, cluster))
        {
            record.SetHolder(previous, warn);
            throw await RefuseAsync(previous, "", cancellation).ConfigureAwait(false);
        }

        // This is not recorded, because the address may have been reassigned.
        if (refusesUnknown && answer.State == SeedState.Listening)
        {
            throw new ConfigurationException($"{option} {self.Id} is taken by the replica at {previous}, where a "
                + "process listens but does not answer; choose another ID, or stop that process to replace it");
        }
    }

    /// <summary>
    /// Repeats the check while an empty replica waits to be admitted, because the voter may have been restarting
    /// during the first one. It ends only with an exception.
    /// </summary>
    /// <param name="onCluster">Gets each description of a cluster in which the ID is not taken.</param>
    /// <exception cref="ConfigurationException">The ID is taken.</exception>
    public async Task WatchAsync(
        Func<IEnumerable<Address>> nodes, Action<ClusterInfo> onCluster, CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(s_interval, cancellation).ConfigureAwait(false);
            var answers = await Task.WhenAll(nodes().Except([self.Remote])
                .Select(node => probe(node, claim: null, cancellation))).ConfigureAwait(false);
            if (SeedAnswer.Newest(answers) is { } cluster)
            {
                await RunAsync(cluster.Find(self.Id)?.Remote, cluster.Deployment, refusesUnknown: false, cancellation)
                    .ConfigureAwait(false);
                onCluster(cluster);
            }
        }
    }

    /// <summary>Tells the holder that this node has claimed its ID, and returns the error.</summary>
    private async Task<ConfigurationException> RefuseAsync(Address? holder, string when, CancellationToken cancellation)
    {
        if (holder is not null)
        {
            await probe(holder, new IdClaim(self.Id, self.Remote), cancellation).ConfigureAwait(false);
        }

        return new ConfigurationException(
            $"{option} {self.Id} is taken by {(holder is null ? "another replica" : $"the replica at {holder}")}"
            + $"{when}; choose another ID, or to replace that replica, stop it{record.AndDelete}");
    }
}
