using Paxi.Actors;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Configuration;

/// <summary>The repository's <c>cluster.hocon</c>, which is embedded in the program for a run without a file.</summary>
internal static class SampleConfiguration
{
    /// <summary>The <see cref="PaxiSettings.Source"/> of its settings.</summary>
    public const string Source = "the built-in sample configuration";

    /// <summary>Whether no file is named, and the current directory has none.</summary>
    /// <param name="config">The value of <c>--config</c>.</param>
    public static bool Applies(string? config) => config is null && !Path.Exists(PaxiSettings.DefaultFile);

    /// <exception cref="ConfigurationException">An option of the command line is wrong.</exception>
    public static PaxiSettings Load(SettingsOverrides overrides)
    {
        var assembly = typeof(SampleConfiguration).Assembly;
        using var text = new StreamReader(assembly.GetManifestResourceStream(PaxiSettings.DefaultFile)!);
        return PaxiSettings.Parse(Source, text.ReadToEnd(), overrides);
    }

    /// <summary>
    /// Refuses the data of another set of replicas. If none of the sample's replicas were among them, those would
    /// create an empty cluster beside the one that has the data.
    /// </summary>
    /// <returns>The same settings.</returns>
    /// <exception cref="ConfigurationException">The data directory has journals, but not the sample's.</exception>
    public static PaxiSettings CheckData(PaxiSettings sample)
    {
        var data = sample.DataDirectory;
        if (sample.Journal == JournalKind.Memory || !Directory.Exists(data))
        {
            return sample;
        }

        ReplicaId[] found = [.. sample.Ids.Where(id => Directory.Exists(Path.Combine(data, id.ToString())))];
        return found.Length == 0 || found.Length == sample.Ids.Length ? sample : throw new ConfigurationException(
            $"{data} has journals of {string.Join(", ", found)}, but {Source} has {sample.Ids.Length} replicas; "
            + "give the --zones and --nodes or the --config of the earlier run, or another directory with --data");
    }
}
