using System.Text.RegularExpressions;
using Akka.Configuration;

namespace Paxi.Remoting.Compatibility;

/// <summary>
/// Translates assembly-qualified names of types that releases 0.1.0 and 0.2.0 have in Paxi.Actors. That assembly
/// forwards them, but a client runs without it.
/// </summary>
internal static partial class MovedTypes
{
    private const string Released = "Paxi.Actors";

    /// <summary>The settings of Akka that can name a type of this assembly and that a client loads.</summary>
    private static readonly string[] Settings =
    [
        "akka.remote.dot-netty.tcp.transport-class",
        "akka.remote.default-remote-dispatcher.type",
        "akka.scheduler.implementation",
    ];

    /// <summary>The name by which releases 0.1.0 and 0.2.0 know the type, including its type arguments.</summary>
    public static string ReleasedName(string name) => NewAssembly().Replace(name, $", {Released}");

    /// <summary>Overrides for the settings that name a type of this assembly by its released name.</summary>
    public static Config Overrides(Config config)
    {
        var own = typeof(MovedTypes).Assembly;
        var lines = new List<string>();
        foreach (var key in Settings.Where(key => !config.IsEmpty && config.HasPath(key)))
        {
            var name = config.GetString(key)?.Split(',', StringSplitOptions.TrimEntries);
            if (name is [{ Length: > 0 } type, Released, ..] && own.GetType(type) is not null)
            {
                lines.Add($"{key} = \"{type}, {own.GetName().Name}\"");
            }
        }

        return lines.Count == 0 ? Config.Empty : ConfigurationFactory.ParseString(string.Join('\n', lines));
    }

    [GeneratedRegex(@", Paxi\.(?:Core|KeyValue|Remoting|Client)(?=$|[\],])")]
    private static partial Regex NewAssembly();
}
