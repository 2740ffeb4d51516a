namespace Paxi.Actors.Links;

/// <summary>
/// Records how a peer's settings differ. Two replicas whose fingerprints (hashes of their settings) differ send each
/// other their settings in an <c>EnvelopeStamp</c>, so that both can name the difference.
/// </summary>
internal sealed class SettingsMismatch(uint fingerprint)
{
    private const int MaxLength = 400;

    private static readonly TimeSpan s_answerInterval = TimeSpan.FromSeconds(1);

    private TimeSpan _nextAnswer = TimeSpan.MinValue;

    public uint Fingerprint => fingerprint;

    /// <summary>The settings that differ, with both values; null if the peer has reported none.</summary>
    public string? Difference { get; private set; }

    /// <summary>Limits the answers, because each one causes another.</summary>
    public bool TryAnswer(TimeSpan now)
    {
        if (now < _nextAnswer)
        {
            return false;
        }

        _nextAnswer = now + s_answerInterval;
        return true;
    }

    /// <returns>True if this has set <see cref="Difference"/>.</returns>
    public bool TryCompare(
        IReadOnlyList<KeyValuePair<string, string>> own, IReadOnlyList<KeyValuePair<string, string>> theirs,
        ReplicaId peer)
    {
        if (Difference is not null || theirs.Count == 0)
        {
            return false;
        }

        var here = own.ToLookup(static setting => setting.Key, static setting => setting.Value);
        var there = theirs.ToLookup(static setting => setting.Key, static setting => setting.Value);
        var text = string.Join("; ", own.Concat(theirs).Select(static setting => setting.Key).Distinct()
            .Where(key => Show(here[key]) != Show(there[key]))
            .Select(key => $"{key} is {Show(here[key])} here and {Show(there[key])} at {peer}"));
        Difference = text.Length == 0 ? null : text[..Math.Min(text.Length, MaxLength)].ReplaceLineEndings(" ");
        return Difference is not null;
    }

    /// <summary>A protocol's own settings are listed only if they differ from their defaults.</summary>
    private static string Show(IEnumerable<string> values) => values.FirstOrDefault("the default");
}
