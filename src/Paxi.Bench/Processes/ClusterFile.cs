using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;
using Paxi.TestKit.Ports;

namespace Paxi.Bench.Processes;

/// <summary>Writes the configuration of a cluster on this machine, on free ports.</summary>
internal static class ClusterFile
{
    /// <param name="zones">The number of zones; at least 1.</param>
    /// <param name="nodes">The number of replicas in each zone; at least 1.</param>
    /// <param name="servesRest">Whether the replicas get addresses for REST.</param>
    /// <param name="more">HOCON to append, as from <c>--set</c>; null for none.</param>
    /// <param name="servesEtcd">Whether the replicas get addresses for clients of etcd.</param>
    /// <returns>The path of the file.</returns>
    public static string Write(string directory, int zones, int nodes, bool servesRest, string? more = null, bool servesEtcd = false)
    {
        var ids = new List<ReplicaId>();
        for (var zone = 1; zone <= zones; zone++)
        {
            for (var node = 1; node <= nodes; node++)
            {
                ids.Add(ReplicaId.Parse(string.Create(CultureInfo.InvariantCulture, $"{zone}.{node}")));
            }
        }

        var ports = FreePorts.Take(ids.Count * 3);
        var text = new StringBuilder("paxi {\n  address {\n");
        for (var index = 0; index < ids.Count; index++)
        {
            text.Append(CultureInfo.InvariantCulture,
                $"    \"{ids[index]}\" = \"akka.tcp://{PaxiSettings.SystemName}@127.0.0.1:{ports[index]}\"\n");
        }

        text.Append("  }\n");
        void Serve(string section, int firstPort)
        {
            text.Append("  ").Append(section).Append(" {\n");
            for (var index = 0; index < ids.Count; index++)
            {
                text.Append(CultureInfo.InvariantCulture, $"    \"{ids[index]}\" = \"http://127.0.0.1:{ports[firstPort + index]}\"\n");
            }

            text.Append("  }\n");
        }

        if (servesRest)
        {
            Serve("http-address", ids.Count);
        }

        if (servesEtcd)
        {
            Serve("etcd-address", ids.Count * 2);
        }

        text.Append("}\n").Append(SettingsText.WithPrefix(more ?? "")).Append('\n');
        var path = Path.Combine(directory, "cluster.hocon");
        File.WriteAllText(path, text.ToString());
        return path;
    }

    /// <summary>Loads the file, and validates as much as is possible before a replica starts.</summary>
    /// <exception cref="ConfigurationException">
    /// The settings are invalid. The message names <c>--set</c> instead of the file, since only that part can be wrong.
    /// </exception>
    public static PaxiSettings Load(string path, SettingsOverrides overrides)
    {
        try
        {
            return Deployment.Of(PaxiSettings.Load(path, overrides)).Settings;
        }
        catch (ConfigurationException fault)
        {
            throw new ConfigurationException(Regex.Replace(fault.Message, $"{Regex.Escape(path)}(:[0-9]+)?", "--set"), fault);
        }
    }
}
