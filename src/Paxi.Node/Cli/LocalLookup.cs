using System.Net;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Node.Discovery;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>
/// Finds the cluster that <c>paxi up</c> runs without a file. Its options change the protocol and the number of
/// replicas, so a client cannot use the sample configuration itself. It asks the replica at the sample's first address,
/// which every such cluster has.
/// </summary>
internal static class LocalLookup
{
    private const string Remedy = "name a configuration file with --config FILE, "
        + $"or a running replica with {AtOption.Name} ADDRESS or {AtOption.Variable}";

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The replica to ask; null when there is a configuration file.</summary>
    /// <param name="config">The value of <c>--config</c>.</param>
    public static ReplicaAddress? ReplicaToAsk(string? config) =>
        SampleConfiguration.Applies(config) ? SampleConfiguration.Load(SettingsOverrides.None).Replicas[0] : null;

    /// <returns>The settings for a client of the cluster that the replica belongs to.</returns>
    /// <exception cref="ConfigurationException">Nothing listens there, or it is no local cluster.</exception>
    /// <exception cref="NoAnswerException">The replica does not answer in time.</exception>
    public static async Task<PaxiSettings> FindAsync(
        ReplicaAddress replica, SettingsOverrides credentials, TimeSpan? timeout, CancellationToken cancellation)
    {
        var missing = $"{PaxiSettings.DefaultFile} was not found, and";
        var place = $"{replica.Remote.Host}:{replica.Remote.Port}";

        // The REST port is a common one, so it is asked only when the replica's own port is open.
        if (await Listeners.ListensAsync(replica, cancellation) == false)
        {
            const string original = OriginalConfiguration.DefaultFile;
            var remedy = OriginalConfiguration.IsAt(original)
                ? $"to use the replicas in {original}, add --config {original}"
                : $"start one with paxi up, or {Remedy}";
            throw new ConfigurationException($"{missing} no local cluster listens at {place}; {remedy}");
        }

        // REST answers sooner, because asking it needs no actor system.
        var inquiry = new DiscoveryClient(
            $"{missing} the local cluster was not found at",
            Contact.ParseList(SampleConfiguration.Source, $"{replica.Rest},{replica.Remote}"),
            timeout ?? DefaultTimeout,
            await Files.LoadAsync(() => MachineSettings.Load(null, credentials), cancellation));
        var (told, source) = await inquiry.AskAsync(cancellation);

        // A command that is typed in the wrong directory must not reach a cluster that serves other machines.
        return told.Find(told.From)!.Remote.Equals(replica.Remote) && told.Replicas.All(IsOnLoopback)
            ? told.ForClient(source, inquiry.Own)
            : throw new ConfigurationException($"{missing} {source} is not the local cluster of paxi up; {Remedy}");
    }

    private static bool IsOnLoopback(ReplicaAddress replica) =>
        IPAddress.TryParse(replica.Remote.Host, out var address) && IPAddress.IsLoopback(address);
}
