using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Simulation;

/// <summary>Implements <c>--set</c>: settings that override the randomly generated ones.</summary>
internal static class GivenSettings
{
    /// <summary>Validates the settings and returns lines to append to a plan's, which they override.</summary>
    /// <exception cref="GivenSettingsException">The text is not HOCON, or has an invalid key or value.</exception>
    public static string Lines(string given)
    {
        if (string.IsNullOrWhiteSpace(given))
        {
            return "";
        }

        var lines = $"{given.Trim()}\n";
        SettingFault? fault;
        try
        {
            // Parse the text after another key, as it will be used, because enclosing braces are invalid there.
            var written = HoconParser.Parse($"thrifty = off\n{lines}").Root.GetObject();
            fault = SettingsCheck.FindFault(written, Reference.Section().Root.GetObject(), "");
        }
        catch (Exception problem) when (problem is not OutOfMemoryException)
        {
            throw new GivenSettingsException(
                $"--set must be HOCON, such as 'grid.fz = 1': {problem.Message.ReplaceLineEndings(" ")}");
        }

        return fault is null ? lines : throw new GivenSettingsException($"--set: {fault.Message}");
    }

    /// <summary>Checks that replicas would start with these settings.</summary>
    /// <param name="protocol">The protocol, which validates its own settings.</param>
    /// <param name="sizes">The number of replicas in each zone.</param>
    /// <param name="settings">HOCON. An empty text is valid.</param>
    /// <param name="generatedBy">The seed that generated the other settings, if any.</param>
    /// <exception cref="GivenSettingsException">The settings are invalid.</exception>
    public static void Check(IProtocol protocol, ImmutableArray<int> sizes, string settings, ulong? generatedBy = null)
    {
        if (settings.Length == 0)
        {
            return;
        }

        try
        {
            var section = Reference.Section(HoconParser.Parse(settings));
            var quorums = ProtocolQuorums.Create(protocol, [.. SimulatedCluster.Ids(sizes)], section);
            ProtocolCheck.Run(protocol, quorums.Members[0], quorums, section, static () => new KeyValueStore());
            ReplicaStart.ConfiguredEpoch(protocol, quorums.Members, section).Placement?.Check(quorums.Members);
        }
        catch (ArgumentException fault)
        {
            var with = generatedBy is { } seed
                ? FormattableString.Invariant($" conflicts with the settings generated for seed {seed}")
                : "";
            throw new GivenSettingsException($"--set{with}: {fault.Message.ReplaceLineEndings(" ")}");
        }
    }
}

/// <summary>The settings that were given cannot be run; the message is one line.</summary>
internal sealed class GivenSettingsException(string message) : ArgumentException(message);
