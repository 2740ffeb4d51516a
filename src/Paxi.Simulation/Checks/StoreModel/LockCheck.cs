namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks, from what clients saw, that each fencing token has one holder and that tokens grow with the revisions.
/// </summary>
internal sealed class LockCheck : Check
{
    private readonly Dictionary<string, SortedList<long, Tenure>> _locks = [];

    public override string Name => "one holder per fence";

    public override string Source => "Burrows, The Chubby lock service (OSDI 2006), section 2.4: sequencers";

    /// <summary>The client found that it held the lock at that revision, or wrote under it then.</summary>
    public void Holds(string name, long client, long fence, long revision)
    {
        if (!_locks.TryGetValue(name, out var byFence))
        {
            _locks.Add(name, byFence = []);
        }

        var known = byFence.GetValueOrDefault(fence) ?? new Tenure(client, fence, revision, revision);
        if (known.Client != client)
        {
            Violate($"clients {known.Client} and {client} both hold {name} with fence {fence}");
        }

        byFence[fence] = known with { First = Math.Min(known.First, revision), Last = Math.Max(known.Last, revision) };
        var position = byFence.IndexOfKey(fence);
        for (var index = Math.Max(1, position); index <= position + 1 && index < byFence.Count; index++)
        {
            var (earlier, later) = (byFence.Values[index - 1], byFence.Values[index]);
            if (earlier.Last >= later.First)
            {
                Violate($"client {earlier.Client} holds {name} with fence {earlier.Fence} at revision {earlier.Last}, "
                    + $"and client {later.Client} with fence {later.Fence} at revision {later.First}");
            }
        }
    }

    /// <summary>The first and last revision at which a client is known to have held a lock with one token.</summary>
    private sealed record Tenure(long Client, long Fence, long First, long Last);
}
