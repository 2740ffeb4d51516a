namespace Paxi.Protocols.Blockchain;

/// <summary>
/// The mempool: pending requests in the order of their arrival. Each stays until it is in a final block, so nothing has
/// to be put back when the miner switches to another branch.
/// </summary>
internal sealed class Pool
{
    public const int MaxBytes = 16 << 20;

    private readonly List<Request> _requests = [];

    /// <summary>For each request, whether a client waits for it at this replica.</summary>
    private readonly Dictionary<UInt128, bool> _isAsked = [];

    public long Bytes { get; private set; }

    /// <returns>False if the request is new and the pool is full.</returns>
    public bool TryAdd(Request request, bool isAsked)
    {
        if (!_isAsked.TryGetValue(request.Hash, out var wasAsked))
        {
            if (Bytes + request.SizeHint > MaxBytes)
            {
                return false;
            }

            _requests.Add(request);
            Bytes += request.SizeHint;
        }

        _isAsked[request.Hash] = isAsked || wasAsked;
        return true;
    }

    public bool IsAsked(Request request) => _isAsked.GetValueOrDefault(request.Hash);

    /// <summary>The oldest unmined requests that fit the size limit. A larger one is returned alone.</summary>
    public List<Request> Next(HashSet<UInt128> mined, long bytes) =>
    [
        .. _requests.Where(request => !mined.Contains(request.Hash))
            .TakeWhile((request, index) => (bytes -= request.SizeHint) >= 0 || index == 0),
    ];

    /// <returns>The removed requests.</returns>
    public List<Request> Remove(Predicate<Request> goes)
    {
        var removed = _requests.FindAll(goes);
        removed.ForEach(request => _isAsked.Remove(request.Hash));
        _requests.RemoveAll(request => !_isAsked.ContainsKey(request.Hash));
        Bytes = _requests.Sum(static request => request.SizeHint);
        return removed;
    }
}
