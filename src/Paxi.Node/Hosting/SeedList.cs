using System.Collections.Immutable;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>
/// The setting <c>akka.cluster.seed-nodes</c>, split into this node and the others. A server whose configuration lists
/// no other replica uses it to find its cluster.
/// </summary>
/// <param name="IsFirst">Whether this node is the first seed node.</param>
/// <param name="Others">The seed nodes other than this one.</param>
internal sealed record SeedList(bool IsFirst, ImmutableArray<Contact> Others)
{
    /// <summary>What is wrong with an entry that was meant to name a server; null if nothing is.</summary>
    public string? Mistake { get; private init; }

    /// <summary>The entries that name this node.</summary>
    public ImmutableArray<Contact> Own { get; private init; } = [];

    /// <summary>Whether the addresses of <c>--join</c> have replaced the setting.</summary>
    public bool IsFromJoin { get; private init; }

    /// <summary>Whether the setting is used: it has no mistake, and <c>--join</c> has not replaced it.</summary>
    public bool IsFollowed => !IsFromJoin && Mistake is null;

    public static SeedList OfJoin(ImmutableArray<Contact> contacts) => new(false, contacts) { IsFromJoin = true };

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
        if (settings.IsNodeFile && written.IsEmpty)
        {
            throw new ConfigurationException($"{NodeFile.SeedsKey} is missing: list a node of the cluster to join it, "
                + $"or set it to [\"{self.Remote}\"] for a new cluster of this node alone ({settings.Source})");
        }

        // A section that was written for an application has the seed nodes of another actor system.
        var entries = written.Where(text => settings.IsNodeFile || IsMeantForServer(text)).ToArray();
        var isSelf = await Task.WhenAll(entries.Select(text => IsSelfAsync(text, settings, resolve)));
        var others = entries.Where((_, index) => !isSelf[index]).ToArray();
        var invalidEntry = Array.Find(others, static text => ParseSeed(text) is null);
        var mistake = invalidEntry is null ? null : ExplainInvalidEntry(invalidEntry, self.Remote, settings.Source);
        if (settings.IsNodeFile && mistake is not null)
        {
            throw new ConfigurationException(mistake);
        }

        return entries.Length == 0
            ? null
            : new SeedList(isSelf[0], Parse(others)) { Own = Parse(entries.Except(others)), Mistake = mistake };

        static ImmutableArray<Contact> Parse(IEnumerable<string> texts) =>
            [.. texts.Select(ParseSeed).OfType<Contact>().Distinct()];
    }

    /// <exception cref="ConfigurationException">The directory is empty, and a seed node is mistyped.</exception>
    public StartRequest RequestOf(PaxiSettings settings, ReplicaData data, StartTerms terms)
    {
        if (data is { Journal: JournalState.Empty, Saved: not { HasJoined: true } } && Mistake is not null)
        {
            throw new ConfigurationException(Mistake);
        }

        // An entry with a wildcard address may name this node, although it is no contact.
        var self = settings.Replicas[0];
        var own = IsFirst && Own.IsEmpty ? [self.Remote] : ImmutableArray.CreateRange(Own, static one => one.Remote);
        var others = Others.Select(static one => one.Remote);
        return new StartRequest(settings, Deployment.ProtocolOf(settings), self, terms)
        {
            Seeds = new SeedNodes(IsFirst ? [.. own, .. others] : [.. others, .. own], own),
            Data = data,
            ListsItself = !settings.IsNodeFile && !settings.InheritsSettings,
            IsJoinRequested = IsFromJoin,
        };
    }

    /// <summary>Whether another seed node is at one of these addresses.</summary>
    public async Task<bool> NamesAnyAsync(IEnumerable<Address> nodes, Func<string, Task<IPAddress[]>> resolve)
    {
        var matches = nodes.SelectMany(node => Others.Select(seed => IsAtAsync(seed, node.Host, node.Port, resolve)));
        return (await Task.WhenAll(matches)).Contains(true);
    }

    private static bool IsMeantForServer(string text) => Contact.Find(text) is not null
        || $"/{text}".Contains($"/{PaxiSettings.SystemName}@", StringComparison.Ordinal);

    private static Contact? ParseSeed(string text) =>
        Contact.Find(text, Contact.RemoteScheme) is { } seed && !Contact.IsAny(seed.Host) ? seed : null;

    private static string ExplainInvalidEntry(string invalidEntry, Address self, string source)
    {
        var problem = Contact.FindActorSystem(invalidEntry) switch
        {
            null => $"it must be {self.Protocol}://{self.System}@HOST:PORT",
            var seed when Contact.IsAny(seed.Host) => "use the public-hostname of that node, not a wildcard address",
            var seed => $"the actor system of every paxi server is named {self.System}, "
                + $"so write \"{seed.Remote.WithSystem(self.System)}\"",
        };
        return $"{NodeFile.SeedsKey} has {HoconValues.Quote(invalidEntry)}: {problem} ({source})";
    }

    private static async Task<bool> IsSelfAsync(
        string text, PaxiSettings settings, Func<string, Task<IPAddress[]>> resolve)
    {
        var self = settings.Replicas[0];
        if (Contact.Find(text, Contact.RemoteScheme) is not { } seed)
        {
            return false;
        }

        if (await IsAtAsync(seed, self.Remote.Host, self.Remote.Port, resolve))
        {
            return true;
        }

        // Node files share their list, so localhost must not make each of them the first seed node.
        return !settings.IsNodeFile && await IsAtAsync(
            seed, PortCheck.RemotingHost(settings, self), PortCheck.RemotingPort(settings, self), resolve);
    }

    private static IPAddress[] LocalAddresses() =>
    [
        .. NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(static one => one.GetIPProperties().UnicastAddresses).Select(static one => one.Address),
    ];

    private static async Task<bool> IsAtAsync(
        Contact seed, string host, int? port, Func<string, Task<IPAddress[]>> resolve)
    {
        if (seed.Port != port)
        {
            return false;
        }

        if (string.Equals(seed.Host.Trim('[', ']'), host.Trim('[', ']'), StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        // A wildcard address cannot be resolved.
        if (Contact.IsAny(seed.Host))
        {
            return false;
        }

        try
        {
            var own = Contact.IsAny(host) ? LocalAddresses() : await resolve(host);
            var named = Array.FindAll(
                await resolve(seed.Host), ip => own.Any(mine => mine.AddressFamily == ip.AddressFamily));

            // A name for several machines must not make each of them the first seed node.
            return named.Length > 0 && named.All(ip => own.Contains(ip) || IsBoundLoopback(ip));
        }
        catch (Exception fault) when (fault is SocketException or NetworkInformationException)
        {
            return false;
        }

        bool IsBoundLoopback(IPAddress ip) => Contact.IsAny(host) && IPAddress.IsLoopback(ip);
    }
}
