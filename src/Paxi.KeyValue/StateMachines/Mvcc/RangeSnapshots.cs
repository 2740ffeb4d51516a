using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>A store's open point-in-time views (<see cref="RangeSnapshot"/>), which share one memory limit.</summary>
internal sealed class RangeSnapshots(MvccStore store)
{
    private const long MaxOrderedBytes = 32 << 20;

    private readonly List<RangeSnapshot> _open = [];
    private long _maxBytes;

    public RangeSnapshot Open(KeyRange range, long maxBytes)
    {
        _maxBytes = maxBytes;
        _open.Add(new RangeSnapshot(store, range) { MaxOrderedBytes = Math.Min(MaxOrderedBytes, maxBytes / 4) });
        return _open[^1];
    }

    public void Remove(RangeSnapshot range) => _open.Remove(range);

    public void FailAll(string reason) => _open.ToList().ForEach(range => range.Fail(reason));

    /// <param name="number">The number of the key that is about to change, or -1 if it is absent.</param>
    public void BeforeChange(int number, ReadOnlySpan<byte> key)
    {
        if (_open.Count == 0 || number < 0)
        {
            return;
        }

        var bytes = 0L;
        foreach (var range in _open)
        {
            range.BeforeChange(key, store.StateOf(number));
            bytes += range.CopiedBytes;
        }

        while (bytes > _maxBytes)
        {
            var largest = _open.MaxBy(static range => range.CopiedBytes)!;
            bytes -= largest.CopiedBytes;
            largest.Fail($"keys were overwritten faster than they were read, and their old values exceeded {_maxBytes} "
                + "bytes of the replica's memory; write to a faster target, or try again when there are fewer writes");
        }
    }

    public void EndCommand(bool isCommitted)
    {
        for (var index = 0; index < _open.Count; index++)
        {
            _open[index].EndCommand(isCommitted);
        }
    }
}
