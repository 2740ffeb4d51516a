using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Checks;

/// <summary>The result of one operation in the <see cref="StoreModel"/>.</summary>
/// <param name="Found">The value before it; null for absent.</param>
/// <param name="Swapped">For a compare-and-set: whether it wrote.</param>
/// <param name="Key">The key.</param>
/// <param name="Version">The version that the key has after it.</param>
internal readonly record struct ModelResult(string Key, string? Found, bool Swapped, int Version);

/// <summary>
/// A minimal model of the key-value store that follows the commands as they take effect. It is an independent
/// implementation of their meaning. A value that is issued only once identifies a version of its key.
/// </summary>
internal sealed class StoreModel
{
    private readonly Dictionary<UInt128, Operation> _issued = [];
    private readonly HashSet<(string Key, string Value)> _values = [];
    private readonly HashSet<(string Key, string Value)> _repeated = [];
    private readonly HashSet<UInt128> _others = [];
    private readonly HashSet<string> _deleted = [];
    private readonly Dictionary<string, Versions> _keys = [];
    private readonly Dictionary<UInt128, List<IReadOnlyList<ModelResult>>> _results = [];

    /// <summary>The number of unknown commands: those that took effect although no client issued them.</summary>
    public long Strangers { get; private set; }

    /// <summary>Records an operation that a client is about to send, by the digest of its command.</summary>
    public void Issue(UInt128 body, Operation operation)
    {
        _issued[body] = operation;
        foreach (var part in operation.Kind == OperationKind.Transaction ? operation.Parts : [operation])
        {
            if (part.Value is { } value && !_values.Add((part.Key, value)))
            {
                _repeated.Add((part.Key, value));
            }
            else if (part.Kind == OperationKind.Delete)
            {
                _deleted.Add(part.Key);
            }
        }
    }

    /// <summary>Records a command that the model does not execute, so it does not count as unknown.</summary>
    internal void IssueOther(UInt128 body) => _others.Add(body);

    /// <summary>Whether a client ever issued a write of that value to that key.</summary>
    public bool WasIssued(string key, string value) => _values.Contains((key, value));

    /// <summary>Whether several writes of that value to that key were issued, so that it identifies none.</summary>
    internal bool IsRepeated(string key, string value) => _repeated.Contains((key, value));

    /// <summary>Whether a client ever issued a deletion of that key.</summary>
    public bool WasDeleted(string key) => _deleted.Contains(key);

    /// <summary>Executes the command with this digest in the model.</summary>
    public void Apply(UInt128 body)
    {
        if (!_issued.TryGetValue(body, out var operation))
        {
            Strangers += _others.Contains(body) ? 0 : 1;
            return;
        }

        IReadOnlyList<ModelResult> results = operation.Kind == OperationKind.Transaction
            ? [.. operation.Parts.Select(Apply)]
            : [Apply(operation)];
        if (!_results.TryGetValue(body, out var known))
        {
            _results.Add(body, known = []);
        }

        known.Add(results);
    }

    /// <summary>Deletes a key without a command, as the sweep of a range delete does.</summary>
    public void Erase(string key)
    {
        _deleted.Add(key);
        Of(key).Add(null);
    }

    /// <summary>What the command did each time that it took effect; a result for each part of a transaction.</summary>
    public IReadOnlyList<IReadOnlyList<ModelResult>> ResultsOf(UInt128 body) =>
        _results.TryGetValue(body, out var known) ? known : [];

    /// <summary>
    /// The first version of the key, at or after <paramref name="least"/>, that has this value (null: absent); -1 when
    /// there is none. Version 0 is the absence before the first write.
    /// </summary>
    public int VersionOf(string key, string? value, int least) => Of(key).Find(value, least);

    private ModelResult Apply(Operation operation)
    {
        var versions = Of(operation.Key);
        var found = versions.Value;
        var swapped = operation.Kind == OperationKind.CompareAndSet && found == operation.Expected;
        switch (operation.Kind)
        {
            case OperationKind.Set:
            case OperationKind.CompareAndSet when swapped:
                versions.Add(operation.Value);
                break;
            case OperationKind.Delete:
                versions.Add(null);
                break;
        }

        return new ModelResult(operation.Key, found, swapped, versions.Last);
    }

    private Versions Of(string key)
    {
        if (!_keys.TryGetValue(key, out var versions))
        {
            _keys.Add(key, versions = new Versions());
        }

        return versions;
    }

    private sealed class Versions
    {
        private readonly Dictionary<string, List<int>> _byValue = [];
        private readonly List<int> _absent = [0];

        public string? Value { get; private set; }

        public int Last { get; private set; }

        public void Add(string? value)
        {
            Last++;
            Value = value;
            if (value is null)
            {
                _absent.Add(Last);
            }
            else if (!_byValue.TryAdd(value, [Last]))
            {
                _byValue[value].Add(Last);
            }
        }

        public int Find(string? value, int min)
        {
            var versions = value is null ? _absent : _byValue.GetValueOrDefault(value) ?? [];
            var index = versions.BinarySearch(min);
            index = index >= 0 ? index : ~index;
            return index < versions.Count ? versions[index] : -1;
        }
    }
}
