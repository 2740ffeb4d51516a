using System.Collections.Immutable;
using Akka.Actor;

namespace Paxi.Actors.Membership;

/// <summary>The addresses of the nodes that have recently tried to start with this replica's ID. Thread-safe.</summary>
/// <param name="now">A monotonic clock.</param>
internal sealed class IdClaims(Func<TimeSpan> now)
{
    /// <summary>Any caller can send a claim. Further addresses are ignored, which also limits the log.</summary>
    public const int MaxAddresses = 8;

    /// <summary>Longer than the pause between a supervisor's restarts, which is up to 5 min in Kubernetes.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly OrderedDictionary<Address, TimeSpan> _lastClaimedAt = [];

    public ImmutableArray<Address> Recent
    {
        get
        {
            lock (_lock)
            {
                ForgetOld();
                return [.. _lastClaimedAt.Keys];
            }
        }
    }

    /// <returns>Whether the address was added to <see cref="Recent"/>.</returns>
    public bool Note(Address node)
    {
        lock (_lock)
        {
            ForgetOld();
            var isNew = !_lastClaimedAt.ContainsKey(node);
            if (isNew && _lastClaimedAt.Count == MaxAddresses)
            {
                return false;
            }

            _lastClaimedAt[node] = now();
            return isNew;
        }
    }

    private void ForgetOld()
    {
        foreach (var (node, _) in _lastClaimedAt.Where(claim => now() - claim.Value >= Lifetime).ToArray())
        {
            _lastClaimedAt.Remove(node);
        }
    }
}
