using System.Globalization;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Node.Diagnosis;

/// <summary>A setting with each of its values, and the voters that use that value.</summary>
internal sealed record SettingValues(string Key, IReadOnlyList<(string Value, ReplicaId[] Voters)> Values)
{
    public string Description => $"{Key} is " + string.Join(
        " and ", Values.Select(static one => $"{ValueText.Escape(one.Value)} at {string.Join(", ", one.Voters)}"));
}

/// <summary>The shared settings with which the voters run, which need not be those of any file.</summary>
internal sealed class VoterSettings(IReadOnlyList<ClusterInfo> reports)
{
    /// <summary>The defaults of the previous release that this one has changed.</summary>
    private static readonly Dictionary<string, string> s_previousDefaults = new() { ["epochs.changes"] = "local" };

    /// <summary>The settings of the voter with the newest epoch; null if this release cannot use them.</summary>
    public PaxiSettings? Newest { get; } = Parse(reports.MaxBy(static report => report.Epoch?.Number));

    /// <summary>The voters report these together with their settings.</summary>
    public IdClaim[] IdClaims { get; } =
        [.. from report in reports from node in report.IdClaims ?? [] select new IdClaim(report.From, node)];

    private IEnumerable<string> Keys =>
        reports.SelectMany(static report => report.Settings.Keys).Distinct().Order(StringComparer.Ordinal);

    /// <summary>Voters that do not answer are left out.</summary>
    public static async Task<VoterSettings> ReadAsync(
        IEnumerable<ReplicaAddress> voters, AdminClient admin, CancellationToken cancellation)
    {
        var answers = await Task.WhenAll(
            voters.Select(voter => admin.AskAsync(voter, AdminCalls.Configuration, cancellation)));
        return new([.. answers.Select(static answer => answer.Value).OfType<ClusterInfo>()]);
    }

    /// <param name="ofOtherReleases">The voters whose defaults may differ from those of this program.</param>
    public SettingValues[] FindDifferences(ReplicaId[] ofOtherReleases) =>
        [.. Keys.Select(key => ValuesOf(key, ofOtherReleases)).Where(static one => one.Values.Count > 1)];

    private static PaxiSettings? Parse(ClusterInfo? report)
    {
        try
        {
            return report?.ForClient($"replica {report.From}");
        }
        catch (ConfigurationException)
        {
            return null;
        }
    }

    /// <summary>Equal for two spellings of a value, such as <c>1s</c> and <c>1000ms</c>.</summary>
    private static object Meaning(string key, string text)
    {
        if (double.TryParse(text, CultureInfo.InvariantCulture, out var number))
        {
            return number;
        }

        var isSize = key.EndsWith("bytes", StringComparison.Ordinal);
        return text switch
        {
            "true" => "on",
            "false" => "off",
            _ => (isSize ? null : SettingKind.TimeOf(text)) ?? SettingKind.SizeOf(text) ?? (object)text,
        };
    }

    private SettingValues ValuesOf(string key, ReplicaId[] ofOtherReleases)
    {
        var standard = Defaults().GetString(key) ?? "the default";

        // A voter omits a value that equals its default, even if its file sets it. So the files of two releases may be
        // equal if both voters omit the key, or if the newer one reports the previous default.
        var isOmittedByOwnRelease =
            reports.Any(report => !ofOtherReleases.Contains(report.From) && !report.Settings.ContainsKey(key));
        var otherStandard = isOmittedByOwnRelease ? standard : s_previousDefaults.GetValueOrDefault(key, standard);
        var groups = reports.Select(report => (report.From, Text: TextOf(report)))
            .GroupBy(one => Meaning(key, one.Text))
            .Select(static same => (same.First().Text, same.Select(static one => one.From).ToArray()));
        return new(key, [.. groups]);

        string TextOf(ClusterInfo report) =>
            report.Settings.GetValueOrDefault(key, ofOtherReleases.Contains(report.From) ? otherStandard : standard);
    }

    private Config Defaults() =>
        KnownProtocols.Named(Newest?.Algorithm ?? "")?.Settings.WithDefaults(Reference.Section())
        ?? Reference.Section();
}
