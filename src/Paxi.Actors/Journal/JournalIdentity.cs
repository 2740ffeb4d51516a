using System.Globalization;

namespace Paxi.Actors.Journal;

/// <summary>The owner of a journal. A directory belongs to one replica and one protocol permanently.</summary>
/// <param name="Replica">The replica that writes it.</param>
/// <param name="Algorithm">The protocol's name, as in <c>--algorithm</c>. It defines the table formats.</param>
/// <param name="Settings">
/// The settings that the stored data depends on, as <c>key=value</c> pairs separated by spaces. The directory cannot be
/// opened with other values. See <see cref="Replicas.AgreedSettings.Durable"/>.
/// </param>
internal sealed record JournalIdentity(ReplicaId Replica, string Algorithm, string Settings = "")
{
    /// <summary>The version of the stored format. A journal of any other version is refused.</summary>
    public const int Format = 2;

    private const string Header = "paxi-journal";

    /// <summary>Whether the protocol supports placement rules. It is not stored.</summary>
    internal bool HasPlacementRules { get; init; }

    /// <summary>The value of <c>grid.fz</c>; null if the settings have none.</summary>
    internal int? ZoneFaults =>
        int.TryParse(Pairs(Settings).GetValueOrDefault("grid.fz"), CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    /// <summary>Formats the identity for messages, such as <c>1.2 (paxos)</c>.</summary>
    public override string ToString() => $"{Replica} ({Algorithm})";

    /// <summary>The identity file's text: one line.</summary>
    internal string ToText() =>
        string.Create(CultureInfo.InvariantCulture, $"{Header} format={Format} replica={Replica} algorithm={Algorithm}")
        + (Settings.Length > 0 ? $" {Settings}\n" : "\n");

    /// <summary>Whether a placement in the journal's epoch replaces the setting.</summary>
    internal bool IsPlacementSetting(string key) => HasPlacementRules && key is "grid.fz" or "grid.fn";

    /// <summary>Lists the settings that differ from those of another identity, with both values.</summary>
    internal IEnumerable<(string Key, string Here, string There)> Differences(JournalIdentity other)
    {
        var (here, there) = (Pairs(Settings), Pairs(other.Settings));
        foreach (var key in here.Keys.Union(there.Keys))
        {
            var absent = key.StartsWith("protocol.", StringComparison.Ordinal) ? "its default" : "nothing";
            var (left, right) = (here.GetValueOrDefault(key, absent), there.GetValueOrDefault(key, absent));
            if (left != right)
            {
                yield return (key, left, right);
            }
        }
    }

    private static Dictionary<string, string> Pairs(string settings) => settings
        .Split(' ', StringSplitOptions.RemoveEmptyEntries)
        .Select(static pair => pair.Split('=', 2))
        .ToDictionary(static pair => pair[0], static pair => pair.Length > 1 ? pair[1] : "", StringComparer.Ordinal);

    /// <summary>The inverse of <see cref="ToText"/>; false when the text is not an identity of any format.</summary>
    internal static bool TryParse(string text, out JournalIdentity? identity, out int format)
    {
        identity = null;
        format = 0;
        var parts = text.TrimEnd('\n').Split(' ');
        if (parts.Length < 4 || parts[0] != Header)
        {
            return false;
        }

        if (!TryValue(parts[1], "format=", out var number)
            || !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out format))
        {
            return false;
        }

        if (!TryValue(parts[2], "replica=", out var name) || !ReplicaId.TryParse(name, out var replica))
        {
            return false;
        }

        if (!TryValue(parts[3], "algorithm=", out var algorithm) || algorithm.Length == 0)
        {
            return false;
        }

        identity = new JournalIdentity(replica, algorithm, string.Join(' ', parts[4..]));
        return true;
    }

    private static bool TryValue(string part, string name, out string value)
    {
        value = part.StartsWith(name, StringComparison.Ordinal) ? part[name.Length..] : "";
        return value.Length > 0;
    }
}
