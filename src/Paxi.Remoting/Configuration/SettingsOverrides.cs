namespace Paxi.Actors.Configuration;

/// <summary>
/// Command-line values that override the configuration file. A null property leaves the file's value in effect.
/// </summary>
public sealed record SettingsOverrides
{
    /// <summary>No overrides.</summary>
    public static readonly SettingsOverrides None = new();

    /// <summary><c>--algorithm A</c></summary>
    public string? Algorithm { get; init; }

    /// <summary><c>--journal disk|memory</c>, as written.</summary>
    public string? Journal { get; init; }

    /// <summary><c>--data DIR</c></summary>
    public string? Data { get; init; }

    /// <summary><c>--token-file FILE</c>: the file with the token that this process authenticates with.</summary>
    public string? TokenFile { get; init; }

    /// <summary><c>--authority FILE</c>: overrides <c>paxi.tls.authority</c>.</summary>
    public string? Authority { get; init; }

    /// <summary>
    /// <c>--certificate FILE</c>: overrides <c>paxi.tls.certificate</c>. The key named in the configuration file is
    /// then not used.
    /// </summary>
    public string? Certificate { get; init; }

    /// <summary><c>--key FILE</c>: overrides <c>paxi.tls.key</c>.</summary>
    public string? Key { get; init; }

    /// <summary>
    /// <c>--zones Z</c>: with <see cref="Nodes"/>, Z zones of N replicas on this machine instead of the file's
    /// addresses.
    /// </summary>
    public int? Zones { get; init; }

    /// <summary><c>--nodes N</c>: replicas in each zone.</summary>
    public int? Nodes { get; init; }

    /// <summary>
    /// <c>--etcd-port PORT</c>: the replicas serve etcd's API on consecutive ports, starting with this one.
    /// </summary>
    public int? EtcdPort { get; init; }

    /// <summary>Overrides <c>paxi.id</c>.</summary>
    internal ReplicaId? Id { get; init; }

    /// <summary><c>--original-is-gone</c></summary>
    internal bool IsOriginalGone { get; init; }
}
