using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>
/// The features of a cluster's protocol that matter for a backup or a restore. They come from the cluster's answers,
/// because a client's configuration file may name another protocol.
/// </summary>
/// <param name="settings">The cluster's settings; null with a total order, where none of them matters here.</param>
/// <param name="basis">The built-in protocol that a custom one varies, if this program has not loaded that.</param>
internal sealed class ClusterProtocol(PaxiSettings? settings, IProtocol? basis = null)
{
    private readonly IProtocol? _protocol = settings is null ? null : basis ?? KnownProtocols.Named(settings.Algorithm);

    public static ClusterProtocol TotalOrder { get; } = new(null);

    public bool HasTotalOrder => settings is null;

    /// <summary>Whether the protocol has <see cref="ClusterFloors"/>.</summary>
    public bool HasFloors => _protocol is { Promises.ErasesKeys: true };

    /// <summary>Whether the replicas can record transactions during a backup, so that it splits none.</summary>
    public bool RecordsTransactions => _protocol is { Promises.RecordsTransactions: true };

    /// <summary>Keys may still have revisions, if those were enabled before this was set.</summary>
    public bool AreRevisionsOff => settings?.Section.GetString("store.revisions") == "off";

    /// <summary>This and <see cref="LacksRevisions"/> are both false for a protocol that is not known here.</summary>
    public bool HasKeyRevisions => _protocol is { Promises.HasKeyLogs: true } && !AreRevisionsOff;

    public bool LacksRevisions => _protocol is { Promises.HasKeyLogs: false } || AreRevisionsOff;

    public bool HasFloorSetting => settings?.Section.GetLong(StoreBodies.RevisionFloorSetting) > 0;

    /// <exception cref="PaxiFailedException">The cluster has not answered.</exception>
    public static async Task<ClusterProtocol> AskAsync(
        StoreCall call, IClusterAccess cluster, CancellationToken cancellation)
    {
        var probe = new GetStoreStatus { Mode = ReadMode.Any, Timeout = call.Timeout };
        var reply = await RepeatedWrite.SendAsync(
            () => call.Client.SendAsync(probe, cancellation), IsAnswer, cancellation);
        if (!IsAnswer(reply))
        {
            throw new PaxiFailedException(reply with
            {
                Outcome = Outcome.Failed,
                Error = $"the cluster did not report its protocol: {reply.Error}",
            });
        }

        if (reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
        {
            return await WithoutOrderAsync(call, cluster, cancellation);
        }

        // A denial says nothing about the protocol, and any permission is enough to read the settings.
        if (reply.FailureKind == FailureKind.PermissionDenied)
        {
            var described = await DescribeAsync(call, cluster, cancellation);
            return described._protocol is { Promises.OneLog: true } ? TotalOrder : described;
        }

        return TotalOrder;
    }

    /// <summary>Identifies the protocol of a cluster that has refused a command for lack of a total order.</summary>
    /// <exception cref="PaxiFailedException">The cluster has not answered.</exception>
    public static async Task<ClusterProtocol> WithoutOrderAsync(
        StoreCall call, IClusterAccess cluster, CancellationToken cancellation)
    {
        var described = await DescribeAsync(call, cluster, cancellation);
        return described._protocol is { Promises.OneLog: true }
            ? throw new PaxiFailedException(Replies.Failed("the cluster has no total order, but a replica reports a "
                + "protocol with one; check that all addresses belong to the same cluster"))
            : described;
    }

    /// <summary>Fetches the settings to check <c>store.revisions</c>, which also works with a total order.</summary>
    /// <exception cref="PaxiFailedException">The cluster has not answered.</exception>
    public static async Task<bool> HasRevisionsOffAsync(
        StoreCall call, IClusterAccess cluster, CancellationToken cancellation) =>
        new ClusterProtocol(await cluster.DiscoverAsync(call.Client, call.Timeout, cancellation)).AreRevisionsOff;

    /// <summary>The cluster is asked first, because a client works with any algorithm in its file.</summary>
    private static async Task<ClusterProtocol> DescribeAsync(
        StoreCall call, IClusterAccess cluster, CancellationToken cancellation)
    {
        var reported = await cluster.DiscoverAsync(call.Client, call.Timeout, cancellation);

        // Among the custom protocols, only the variants of wpaxos have floors. In doubt, their checks apply.
        var isVariant = KnownProtocols.Named(reported.Algorithm) is null
            && !await ClusterFloors.AreAbsentAsync(cluster, cancellation);
        return new(reported, isVariant ? KnownProtocols.Find("wpaxos") : null);
    }

    private static bool IsAnswer(Reply reply) =>
        reply is { Outcome: Outcome.Done } or { Store: StoreRefusal } or { FailureKind: FailureKind.PermissionDenied };
}
