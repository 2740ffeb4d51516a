using System.Diagnostics.CodeAnalysis;

namespace Paxi.Protocols.Zones;

/// <summary>A bounded cache that keeps at least the last 65,536 keys, and at most twice as many.</summary>
internal sealed class Recent<TKey, TValue>
    where TKey : notnull
{
    private const int Generation = 65_536;

    private Dictionary<TKey, TValue> _young = [];
    private Dictionary<TKey, TValue> _old = [];

    public bool TryGet(TKey key, [MaybeNullWhen(false)] out TValue value) =>
        _young.TryGetValue(key, out value) || _old.TryGetValue(key, out value);

    public void Put(TKey key, TValue value)
    {
        _young[key] = value;
        if (_young.Count >= Generation)
        {
            (_old, _young) = (_young, []);
        }
    }

    public void Remove(TKey key)
    {
        _young.Remove(key);
        _old.Remove(key);
    }
}
