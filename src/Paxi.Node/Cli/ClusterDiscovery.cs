using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Client.Sessions;
using Paxi.Node.Discovery;
using Paxi.Node.HttpCommon;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Cli;

/// <summary>Asks the replicas in a client's configuration file for what that file need not contain.</summary>
internal static class ClusterDiscovery
{
    /// <param name="clusterId">Null if the client knows none.</param>
    /// <param name="timeout">Extends the default timeout.</param>
    /// <exception cref="PaxiFailedException">No replica of that cluster has answered.</exception>
    public static async Task<ClusterInfo> AskAsync(
        PaxiSettings file, string? clusterId, TimeSpan? timeout, CancellationToken cancellation)
    {
        // A request over REST comes first, because it starts no actor system.
        var contacts = file.Replicas
            .SelectMany(static one => new[] { Contact.Find($"{one.Rest}"), Contact.FindActorSystem($"{one.Remote}") })
            .OfType<Contact>();
        var limit = timeout > AtOption.RequestTimeout ? timeout.Value : AtOption.RequestTimeout;
        var discovery = new DiscoveryClient($"{file.Source}:", [.. contacts], limit, MachineSettings.OfFile(file))
        {
            ClusterId = clusterId,
            AcceptsOutdated = true,
        };
        try
        {
            return (await discovery.AskAsClientAsync(cancellation)).ClusterInfo;
        }
        catch (Exception problem) when (problem is NoAnswerException or ConfigurationException)
        {
            throw new PaxiFailedException(
                Replies.Failed($"the cluster did not report its settings: {problem.Message}"));
        }
    }

    /// <summary>Adds the replica's HTTP address if the file lacks it.</summary>
    public static ReplicaAddress WithRest(ReplicaAddress listed, ClusterInfo info, bool usesTls)
    {
        // A replica that takes administrative commands over Akka.Remote has no REST port, whatever its settings list.
        if (listed.Rest is not null || info.ServesAdmin || info.Find(listed.Id) is not { Rest: { } rest } announced)
        {
            return listed;
        }

        // From here, another host, such as the replica's loopback address, may lead to another cluster.
        if (announced.Remote != listed.Remote
            || !string.Equals(rest.Host, listed.Remote.Host, StringComparison.OrdinalIgnoreCase))
        {
            return listed;
        }

        // A user of TLS does not expect the token to be sent unencrypted.
        return usesTls && rest.Scheme != Uri.UriSchemeHttps ? listed : listed with { Rest = rest };
    }
}
