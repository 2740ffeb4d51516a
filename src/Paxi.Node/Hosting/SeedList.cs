using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Text;

namespace Paxi.Node.Hosting;

/// <summary>The setting <c>akka.cluster.seed-nodes</c>, as seen by a server that lists no other replica.</summary>
/// <param name="IsFirst">Whether this node is the first seed node, which alone may bootstrap a cluster.</param>
/// <param name="Others">The seed nodes other than this one.</param>
internal sealed record SeedList(bool IsFirst, ImmutableArray<Contact> Others)
{
    /// <returns>Null if the setting does not apply, because <c>paxi.address</c> describes the cluster.</returns>
    /// <param name="resolve">Finds the IP addresses of a host, or throws <see cref="SocketException"/>.</param>
    /// <exception cref="ConfigurationException">A node file has no seed node, or an invalid one.</exception>
    public static async Task<SeedList?> ReadAsync(PaxiSettings settings, Func<string, Task<IPAddress[]>> resolve)
    {
        if (settings.Replicas is not [var self] || settings.Overrides.Zones is not null)
        {
            return null;
        }

        var written = NodeFile.SeedsOf(settings.Akka);
        if (settings.IsNodeFile)
        {
            Check(written, self.Remote, settings.Source);
        }

        // A section that was written for an application has the seed nodes of another actor system.
        var seeds = written.Select(Find).OfType<Contact>().Distinct().ToArray();
        var isSelf = await Task.WhenAll(seeds.Select(seed => IsSelfAsync(seed, self.Remote, resolve)));
        return seeds.Length == 0 ? null : new SeedList(isSelf[0], [.. seeds.Where((_, index) => !isSelf[index])]);
    }

    private static Contact? Find(string text) =>
        Contact.Find(text, Contact.RemoteScheme) is { } seed && !Contact.IsAny(seed.Host) ? seed : null;

    private static void Check(ImmutableArray<string> written, Address self, string source)
    {
        if (written.IsEmpty)
        {
            throw new ConfigurationException($"{NodeFile.SeedsKey} is missing: list a node of the cluster to join it, "
                + $"or set it to [\"{self}\"] to bootstrap a new cluster ({source})");
        }

        if (written.FirstOrDefault(static text => Find(text) is null) is not { } wrong)
        {
            return;
        }

        var problem = Contact.FindActorSystem(wrong) switch
        {
            null => $"it must be {self.Protocol}://{self.System}@HOST:PORT",
            var seed when Contact.IsAny(seed.Host) => "use the public-hostname of that node, not a wildcard address",
            var seed => $"the actor system of every paxi server is named {self.System}, "
                + $"so write \"{seed.Remote.WithSystem(self.System)}\"",
        };
        throw new ConfigurationException($"{NodeFile.SeedsKey} has {HoconValues.Quote(wrong)}: {problem} ({source})");
    }

    private static async Task<bool> IsSelfAsync(Contact seed, Address self, Func<string, Task<IPAddress[]>> resolve)
    {
        if (seed.Port != self.Port)
        {
            return false;
        }

        if (string.Equals(seed.Host, self.Host, StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        try
        {
            var own = await resolve(self.Host);
            var named = Array.FindAll(
                await resolve(seed.Host), ip => own.Any(mine => mine.AddressFamily == ip.AddressFamily));

            // A name for several machines must not make each of them the first seed node.
            return named.Length > 0 && named.All(own.Contains);
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
