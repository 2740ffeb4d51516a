using Grpc.Core;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>
/// Compacts the history once the watches have read it. In etcd, a compaction does not cancel a watch that keeps up, so
/// its users compact up to the newest revision.
/// </summary>
internal static class Compactions
{
    /// <summary>The first pause also lets a watch that was just created reach its replica.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <returns>The store's revision.</returns>
    /// <exception cref="RpcException">The compaction did not succeed.</exception>
    public static async Task<long> DoAsync(Backend backend, long revision, ServerCallContext call)
    {
        var halfTimeLeft = (EtcdCall.Of(call).TimeLeft / 2) ?? Compact.Grace;
        using var grace = new CancellationTokenSource(
            TimeSpan.FromTicks(Math.Clamp(halfTimeLeft.Ticks, 0, Compact.Grace.Ticks)));
        await WaitForWatchesAsync(backend.AskVoters, revision, grace.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (await backend.WriteAsync<StoreResult>(new Compact(revision), call)).Revision;
    }

    /// <summary>Asks this replica for its status, and then the voters that it does not report as down.</summary>
    public static async Task<ReplicaStatus[]> AskVotersAsync(
        ReplicaAddress self, IEnumerable<ReplicaAddress> voters, Func<ReplicaAddress, Task<ReplicaStatus>> ask)
    {
        var own = await ask(self);
        var links = own.Parse().Links;
        var down = links.Unavailable.Except(links.Hears ?? []).ToHashSet();
        var peers = voters.Where(voter => voter.Id != self.Id && !down.Contains(voter.Id));
        return [own, .. await Task.WhenAll(peers.Select(ask))];
    }

    /// <summary>Waits until each voter reports that it has no watches, or that they have read the revision.</summary>
    public static async Task WaitForWatchesAsync(
        Func<CancellationToken, Task<ReplicaStatus[]>> askVoters, long revision, CancellationToken cancellation)
    {
        do
        {
            await Task.Delay(PollInterval, cancellation);
        }
        while (!Array.TrueForAll(await askVoters(cancellation), status => HasRead(status.Parse())));

        bool HasRead(ParsedStatus status) => status.Gateway.WatchRevision is { } read
            ? read >= revision
            : status.AcceptsRequests(needsLeader: false) && !status.Gateway.HasWatches;
    }
}
