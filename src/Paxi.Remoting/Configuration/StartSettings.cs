using System.Collections.Immutable;
using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>Parses the settings that affect only how a replica starts. The keys are relative to <c>paxi</c>.</summary>
internal static class StartSettings
{
    public const string InitialVotersKey = "initial-voters";
    public const string OriginalIsGoneKey = "original-is-gone";

    public const string InitialVotersMayBe =
        $"{SeedNodes}, which is the default, or a list of different IDs, such as [\"1.1\", \"2.1\", \"3.1\"]";

    private const string SeedNodes = "seed-nodes";

    public static bool AcceptsInitialVoters(string text) => text is SeedNodes
        || (IdSettings.Parse(text) is { Length: > 0 } ids && ids.Distinct().Count() == ids.Length);

    /// <summary>The IDs of the initial voters; empty unless the setting is a list.</summary>
    public static ImmutableArray<ReplicaId> ListedVoters(Config paxi) =>
        IdSettings.Parse(InitialVotersText(paxi)) ?? [];

    private static string InitialVotersText(Config paxi) =>
        SettingKind.TextOf(InitialVotersKey, paxi.GetValue(InitialVotersKey))!;
}
