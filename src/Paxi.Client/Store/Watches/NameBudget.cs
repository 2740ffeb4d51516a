using System.Collections.Concurrent;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// Bounds the memory for the key names that watches keep where each key has its own log. Large watches may grow only
/// while half of it is free, so that they cannot displace the small ones. Thread-safe.
/// </summary>
/// <param name="parent">The budget of which this one is a user's share.</param>
internal sealed class NameBudget(long maxBytes, NameBudget? parent = null)
{
    /// <summary>The most memory that one watch uses to remember deleted keys.</summary>
    public const int DeletedBytes = 16 << 10;

    public const int SmallWatchBytes = 128 << 10;

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, NameBudget> _users = new();
    private long _used;

    public static PaxiFailedException Refusal() => new(Replies.Failed(
        "the watches of this replica cover too many keys; watch fewer keys, or use another replica",
        FailureKind.Overloaded));

    /// <summary>One user may take three quarters of the budget, so that the others can open small watches.</summary>
    /// <param name="user">Null if access control is off.</param>
    public NameBudget ShareOf(string? user) =>
        user is null ? this : _users.GetOrAdd(user, _ => new NameBudget(maxBytes / 4 * 3, this));

    /// <summary>Raises the share of one watch. It never falls, because a hash table keeps its capacity.</summary>
    public bool TryGrow(ref long share, long needed)
    {
        if (needed <= share)
        {
            return true;
        }

        lock (_gate)
        {
            var used = _used + needed - share;
            var limit = parent is null && needed > SmallWatchBytes ? maxBytes / 2 : maxBytes;
            if (used > limit || parent?.TryGrow(ref share, needed) == false)
            {
                return false;
            }

            (_used, share) = (used, needed);
            return true;
        }
    }

    public void Return(long share)
    {
        lock (_gate)
        {
            _used -= share;
            parent?.Return(share);
        }
    }
}
