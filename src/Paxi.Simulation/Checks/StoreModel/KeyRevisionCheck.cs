namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks, where each key has its own log, that the revisions which clients see at any replica grow with every write of
/// a key and never repeat. It relies on each write having a unique value.
/// </summary>
internal sealed class KeyRevisionCheck : Check
{
    public const string Title = "revisions of a key";

    private readonly Dictionary<(string Key, long Revision), string?> _values = [];
    private readonly Dictionary<(string Key, string Value), long> _revisions = [];
    private readonly Dictionary<string, long> _minRevisions = [];
    private readonly HashSet<(string Key, long Revision)> _replaced = [];

    /// <summary>The last revision of each key that a sweep has erased.</summary>
    private readonly Dictionary<string, long> _erased = [];

    public override string Name => Title;

    public override string Source => "docs/concepts/per-object-store.md, Revisions";

    /// <summary>A lower bound on the key's revision, from the replies so far; 0 if none had one.</summary>
    public long FloorOf(string key) => _minRevisions.GetValueOrDefault(key);

    /// <summary>Records that the key was erased, so it shows revision 0 until it is written again.</summary>
    public void Erased(string key, long revision) => _erased[key] = Math.Max(revision, _erased.GetValueOrDefault(key));

    /// <summary>Checks a reply that showed the key at this revision.</summary>
    /// <param name="value">Null if it was absent.</param>
    /// <param name="min">The lowest valid revision; 0 for a read that may be stale.</param>
    public void Saw(string key, long revision, string? value, long min)
    {
        if (revision < min && !(revision == 0 && value is null && min <= _erased.GetValueOrDefault(key)))
        {
            Violate($"{key} is at revision {revision} in an answer that must show {min} or later");
        }

        if (revision == 0)
        {
            return;
        }

        if (!_values.TryAdd((key, revision), value) && _values[(key, revision)] != value)
        {
            Violate($"revision {revision} of {key} is both {_values[(key, revision)] ?? "absent"} "
                + $"and {value ?? "absent"}");
        }

        if (value is not null && !_revisions.TryAdd((key, value), revision) && _revisions[(key, value)] != revision)
        {
            Violate($"the value {value} of {key} has both revision {_revisions[(key, value)]} and {revision}");
        }

        RaiseMinRevision(key, revision);
    }

    /// <summary>Records a successful write whose reply has no revision.</summary>
    /// <param name="floor">The <see cref="FloorOf"/> the key when the write was sent.</param>
    public void Wrote(string key, long floor) => RaiseMinRevision(key, floor == 0 ? 0 : floor + 1);

    /// <summary>Checks a successful write that was conditional on the key being at this revision.</summary>
    public void Replaced(string key, long revision, long floor)
    {
        if (!_replaced.Add((key, revision)) || revision < floor)
        {
            Violate($"a condition on revision {revision} of {key} held after that revision had been replaced");
        }
    }

    private void RaiseMinRevision(string key, long revision) =>
        _minRevisions[key] = Math.Max(FloorOf(key), revision);
}
