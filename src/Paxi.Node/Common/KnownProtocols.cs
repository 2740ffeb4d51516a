using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Protocols;

namespace Paxi.Node.Common;

/// <summary>The built-in protocols and those of <c>--protocol</c>, which stay loaded until the process ends.</summary>
internal static class KnownProtocols
{
    private static readonly Lock s_lock = new();
    private static ImmutableArray<(IProtocol Protocol, string File)> s_loaded = [];

    public static IEnumerable<IProtocol> All => ProtocolList.All.Concat(s_loaded.Select(static each => each.Protocol));

    /// <summary>Null for an unknown name: a client need not know the protocol of its cluster.</summary>
    public static IProtocol? Named(string name) => All.FirstOrDefault(protocol => protocol.Name == name);

    /// <exception cref="ArgumentException">No protocol has that name; the message lists those there are.</exception>
    public static IProtocol Find(string name) => Named(name) ?? throw new ArgumentException(
        $"algorithm = {name} is unknown; use {string.Join(", ", All.Select(static protocol => protocol.Name))}, "
        + "or a protocol that --protocol FILE.dll loads");

    /// <summary>The full path of the file that a protocol was loaded from; null if it was not loaded.</summary>
    public static string? FileOf(string name) => s_loaded.FirstOrDefault(each => each.Protocol.Name == name).File;

    /// <summary>Loads a file, unless that was done before.</summary>
    /// <returns>The names of its protocols.</returns>
    /// <exception cref="ConfigurationException">It cannot be loaded, or a name is taken.</exception>
    public static IReadOnlyList<string> Load(string path)
    {
        var file = File.Exists(path) ? Path.GetFullPath(path) : path;
        lock (s_lock)
        {
            if (!s_loaded.Any(each => each.File == file))
            {
                var loaded = s_loaded;
                foreach (var protocol in ProtocolFile.Load(path))
                {
                    loaded = FindFault(protocol.Name, loaded) is { } fault
                        ? throw ProtocolFile.Error(
                            path, $"{protocol.GetType().Name} has the name '{protocol.Name}', {fault}; change its Name")
                        : loaded.Add((protocol, file));
                }

                s_loaded = loaded;
            }

            return [.. s_loaded.Where(each => each.File == file).Select(static each => each.Protocol.Name)];
        }
    }

    /// <summary>Why the name cannot be used, or null. It must be valid as a HOCON key and in folder names.</summary>
    private static string? FindFault(string name, ImmutableArray<(IProtocol Protocol, string File)> loaded) =>
        string.IsNullOrEmpty(name)
        || !name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '_' or '-')
            ? "but a name consists of letters, digits, _ and -"
            : ProtocolList.All.Any(protocol => protocol.Name == name) ? "which belongs to a built-in protocol"
            : loaded.FirstOrDefault(each => each.Protocol.Name == name) is ({ } other, var file)
                ? $"which belongs to {other.GetType().Name} in {file}"
                : null;
}
