namespace Paxi.Actors.Configuration;

/// <summary>What the command line puts in front of the configuration file; null leaves the file's word.</summary>
public sealed record SettingsOverrides
{
    /// <summary>The command line says nothing.</summary>
    public static readonly SettingsOverrides None = new();

    /// <summary><c>--algorithm A</c></summary>
    public string? Algorithm { get; init; }

    /// <summary><c>--journal disk|memory</c>, as written.</summary>
    public string? Journal { get; init; }

    /// <summary><c>--bootstrap on|off</c>, as written.</summary>
    public string? Bootstrap { get; init; }

    /// <summary><c>--data DIR</c></summary>
    public string? Data { get; init; }

    /// <summary><c>--token-file FILE</c>: holds the token that this process shows.</summary>
    public string? TokenFile { get; init; }

    /// <summary><c>--authority FILE</c>: for <c>paxi.tls.authority</c>.</summary>
    public string? Authority { get; init; }

    /// <summary><c>--certificate FILE</c>: for <c>paxi.tls.certificate</c>; the file's key does not go with it.</summary>
    public string? Certificate { get; init; }

    /// <summary><c>--key FILE</c>: for <c>paxi.tls.key</c>.</summary>
    public string? Key { get; init; }

    /// <summary><c>--zones Z</c>: with <see cref="Nodes"/>, Z zones of N replicas on this machine instead of the file's addresses.</summary>
    public int? Zones { get; init; }

    /// <summary><c>--nodes N</c>: replicas in each zone.</summary>
    public int? Nodes { get; init; }

    /// <summary><c>--etcd-port PORT</c>: the replicas serve the interface of etcd at this port and the next ones, in their order.</summary>
    public int? EtcdPort { get; init; }
}
