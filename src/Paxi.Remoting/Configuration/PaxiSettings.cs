using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Configuration;

/// <summary>
/// The validated configuration of a cluster: the file, overridden by the command line, with the defaults as fallback.
/// </summary>
public sealed record PaxiSettings
{
    /// <summary>The name of a node's actor system, which is part of every address.</summary>
    public const string SystemName = "paxi";

    /// <summary>The file that is read when none is named, in the current directory.</summary>
    public const string DefaultFile = "cluster.hocon";

    /// <summary>The name of the configuration file, or a note that there was none. It is used in messages.</summary>
    public required string Source { get; init; }

    /// <summary>The name of the protocol. Whether such a protocol exists is not checked here.</summary>
    public required string Algorithm { get; init; }

    /// <summary>
    /// The replicas, in the order in which they are listed. The first is the seed node. They are the voters when the
    /// cluster is bootstrapped. After that, the journal records who votes.
    /// </summary>
    public required ImmutableArray<ReplicaAddress> Replicas { get; init; }

    /// <summary>Whether faults may be injected.</summary>
    public required bool Admin { get; init; }

    /// <summary>
    /// The access rules of this machine, and the token with which this process authenticates. They are never sent to
    /// other nodes.
    /// </summary>
    internal Security.AccessRules Access { get; init; } = Security.AccessRules.Off;

    /// <summary>Whether the journals survive the process.</summary>
    public required JournalKind Journal { get; init; }

    /// <summary>The absolute path of the data directory. A replica's journal is in <c>DIR/ZONE.NODE</c>.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>The default read mode.</summary>
    public required ReadMode ReadMode { get; init; }

    /// <summary>
    /// The section <c>paxi</c> with its defaults, for the protocol, the kernel and <c>ClientSettings.Create</c>.
    /// </summary>
    public required Config Section { get; init; }

    /// <summary>
    /// The file's section <c>akka</c>, as <c>akka { … }</c>, or an empty configuration. It overrides what a node or
    /// client sets.
    /// </summary>
    public required Config Akka { get; init; }

    /// <summary>The files of the section <c>paxi.tls</c>; null when TLS is off.</summary>
    public Security.TlsFiles? Tls { get; init; }

    /// <summary>The command-line overrides, so that a message about a value can name its source.</summary>
    public required SettingsOverrides Overrides { get; init; }

    /// <summary>
    /// One line for each place in the file that is valid but probably a mistake, such as a token that a comment cuts
    /// short. They contain no secrets. <c>paxi server</c> and <c>paxi up</c> log them.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; internal init; } = [];

    /// <summary>Whether <c>store.history-bytes</c> in <see cref="Section"/> is from the file.</summary>
    internal bool SetsHistoryBytes { get; init; }

    /// <summary>The file's section <c>paxi</c>, without the addresses and the defaults.</summary>
    internal Config Written { get; init; } = Config.Empty;

    /// <summary>Whether <see cref="Section"/> also has the shared settings of another node.</summary>
    internal bool InheritsSettings { get; init; }

    /// <summary>Whether the only replica is that of a <see cref="NodeFile"/>.</summary>
    internal bool IsNodeFile { get; init; }

    /// <summary>Where <see cref="Akka"/> was written. A node that joins does not inherit that section.</summary>
    internal string AkkaSource { get => field ?? Source; init; }

    /// <summary>The replica IDs, in the order in which they are listed.</summary>
    public ImmutableArray<ReplicaId> Ids => [.. Replicas.Select(replica => replica.Id)];

    /// <summary>
    /// The seed nodes of Akka.Cluster, in order. Only the first may form a new cluster, so all nodes must have the same
    /// list.
    /// </summary>
    public ImmutableArray<Address> Seeds => [.. Replicas.Select(replica => replica.Remote)];

    /// <summary>
    /// The order in which a client tries the replicas: the given one, the others of its zone, and then the rest. In
    /// protocols with owners, objects move to the zone that is asked.
    /// </summary>
    public ImmutableArray<ReplicaId> IdsFrom(ReplicaId first) =>
        [first, .. Ids.Where(id => id != first).OrderBy(id => id.Zone != first.Zone)];

    /// <summary>
    /// Reads the configuration and validates everything that does not depend on the protocol. Nothing is started or
    /// written.
    /// </summary>
    /// <param name="configPath">
    /// The file, or null for <see cref="DefaultFile"/>. The default file need not exist if the command line gives zones
    /// and nodes.
    /// </param>
    /// <exception cref="ConfigurationException">
    /// The configuration is invalid. The message is one line for the user.
    /// </exception>
    public static PaxiSettings Load(string? configPath, SettingsOverrides overrides) =>
        SettingsLoader.Load(configPath, overrides);

    /// <summary>Like <see cref="Load"/>, for a configuration that is given as text.</summary>
    /// <param name="source">Its name in messages. Includes are relative to it.</param>
    /// <param name="text">The configuration, in HOCON.</param>
    /// <param name="overrides">They take precedence over the text.</param>
    /// <exception cref="ConfigurationException">The text or an override is wrong; the message is one line.</exception>
    public static PaxiSettings Parse(string source, string text, SettingsOverrides overrides) =>
        SettingsLoader.Parse(source, text, overrides);

    /// <summary>
    /// Reads the section <c>paxi</c> of an actor system that embeds a replica or a client. That system and the
    /// replicas' systems may have any names.
    /// </summary>
    /// <exception cref="ConfigurationException">
    /// The configuration is invalid. The message is one line for the user.
    /// </exception>
    public static PaxiSettings Of(ActorSystem system) => SettingsLoader.Of(system);

    /// <summary>Parses the address of a node from the command line.</summary>
    /// <param name="option">The option, such as <c>--join</c>, for the error message.</param>
    /// <exception cref="ConfigurationException">It is not of the form <c>akka.tcp://paxi@HOST:PORT</c>.</exception>
    public static Address ParseAddress(string option, string text) =>
        ReplicaAddresses.ParseRemote($"{option} {text}", text, null);

    /// <exception cref="ConfigurationException">
    /// There is no such replica. The message lists the existing ones.
    /// </exception>
    public ReplicaAddress Find(ReplicaId id)
    {
        foreach (var replica in Replicas)
        {
            if (replica.Id == id)
            {
                return replica;
            }
        }

        throw new ConfigurationException(
            $"--id {id}: no such replica in {Source}; it must be one of: {string.Join(", ", Ids)}");
    }
}

/// <summary>A replica and its addresses.</summary>
/// <param name="Id">The replica ID.</param>
/// <param name="Remote">Where its actor system listens.</param>
/// <param name="Rest">Where it serves REST; null when it does not.</param>
public sealed record ReplicaAddress(ReplicaId Id, Address Remote, Uri? Rest)
{
    /// <summary>Where it serves etcd's gRPC API, or null if it does not.</summary>
    public Uri? Etcd { get; init; }
}

/// <summary>Where journals are kept.</summary>
public enum JournalKind
{
    /// <summary>Survives a crash of the process or machine.</summary>
    Disk,

    /// <summary>For experiments: nothing survives the process.</summary>
    Memory,
}
