using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Simulation;

/// <summary>Implements <c>--set</c>: settings that override the randomly generated ones.</summary>
internal static class GivenSettings
{
    /// <summary>To be put behind the settings of a plan, where the later of two counts.</summary>
    /// <exception cref="GivenSettingsException">It is no HOCON, or has a key or a value that there is not.</exception>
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
            // Behind another key, as it will be: braces around it all would not do there.
            var written = ConfigurationFactory.ParseString($"thrifty = off\n{lines}").Root.GetObject();
            fault = SettingsCheck.FindFault(written, Reference.Section().Root.GetObject(), "");
        }
        catch (Exception problem) when (problem is not OutOfMemoryException)
        {
            throw new GivenSettingsException(
                $"--set must be HOCON, such as 'grid.fz = 1': {problem.Message.ReplaceLineEndings(" ")}");
        }

        return fault is null ? lines : throw new GivenSettingsException($"--set: {fault.Message}");
    }

    /// <summary>Whether replicas would start with these settings.</summary>
    /// <param name="protocol">It has the last word.</param>
    /// <param name="sizes">The replicas of each zone.</param>
    /// <param name="settings">Empty is right.</param>
    /// <param name="generatedBy">The seed that generated the other settings, if any.</param>
    /// <exception cref="GivenSettingsException">They would not.</exception>
    public static void Check(IProtocol protocol, ImmutableArray<int> sizes, string settings, ulong? generatedBy = null)
    {
        if (settings.Length == 0)
        {
            return;
        }

        try
        {
            var section = Reference.Section(ConfigurationFactory.ParseString(settings));
            var quorums = protocol.CreateQuorums([.. SimulatedCluster.Ids(sizes)], section);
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
