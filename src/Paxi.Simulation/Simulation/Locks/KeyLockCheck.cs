using System.Text;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>What one user believes about a lock that it has acquired.</summary>
/// <param name="IsValid">Whether it has neither released the lock nor been told that it is lost.</param>
internal sealed record LockBelief(string Name, int User, long Fence, Func<bool> IsValid)
{
    public override string ToString() => $"user {User} with fence {Fence}";
}

/// <summary>Checks the locks of protocols without a total order: mutual exclusion, fencing and expiry.</summary>
internal sealed class KeyLockCheck : Check
{
    public const string OneHolder = "one holder of a lock";
    public const string FencesGrow = "fences grow";
    public const string GuardedWrites = "guarded writes follow the fences";
    public const string LeaderIsFound = "the leader is reported";
    public const string NotEarly = "no lock expires early";
    public const string Expires = "locks expire";
    public const string ExpiryManual = "docs/concepts/per-object-store.md: when a holder dies";

    private const string Sequencers = "Burrows, The Chubby lock service (OSDI 2006), section 2.4: sequencers";

    private readonly Dictionary<string, LockBelief> _latest = [];

    /// <summary>When each held record was first executed, by its identity. No replica saw it earlier.</summary>
    private readonly Dictionary<string, (TimeSpan At, TimeSpan TimeToLive)> _written = [];

    public override string Name => OneHolder;

    public override string Source =>
        "docs/concepts/per-object-store.md: a holder's Lost is cancelled before a successor begins";

    /// <summary>The user that currently believes it holds the lock, or null.</summary>
    public LockBelief? HolderOf(string name) =>
        _latest.GetValueOrDefault(name) is { } latest && latest.IsValid() ? latest : null;

    /// <summary>Checks a user that has just acquired or renewed the lock against the previous holder.</summary>
    public void Holds(LockBelief belief)
    {
        if (_latest.GetValueOrDefault(belief.Name) is { } latest && !ReferenceEquals(latest, belief))
        {
            if (latest.IsValid())
            {
                Violate($"{belief} holds {belief.Name} while {latest} still does");
            }
            else if (latest.Fence >= belief.Fence)
            {
                Violate(FencesGrow, Sequencers, $"{belief} holds {belief.Name} after {latest}");
            }
        }

        _latest[belief.Name] = belief;
    }

    /// <summary>Checks that a write under the lock did not replace one with a greater fencing token.</summary>
    public void Wrote(LockBelief belief, long replacedFence)
    {
        if (replacedFence > belief.Fence)
        {
            Violate(GuardedWrites, Sequencers, $"{belief} writes under {belief.Name} after fence {replacedFence} has");
        }
    }

    /// <summary>
    /// Observes the first execution of a lock command. An expiry must not be early, even if it has no effect.
    /// </summary>
    public void Executed(Conditional command, TimeSpan now)
    {
        if (command.Then is [Put put] && LockRecord.Parse(put.Value) is { IsHeld: true } record)
        {
            _written.TryAdd(record.Identity, (now, record.TimeToLive));
        }
        else if (LockExpiry.IsOne(command) && Encoding.ASCII.GetString(command.When[0].Value.Span) is var identity
            && _written.TryGetValue(identity, out var written) && now - written.At < written.TimeToLive)
        {
            Violate(NotEarly, ExpiryManual, FormattableString.Invariant(
                $"'{identity}' expires {(now - written.At).TotalMilliseconds:0} ms after it was written"));
        }
    }

    /// <param name="holder">The holder of the lock when the read began.</param>
    /// <param name="fence">The fencing token that the read found; null if it found no holder.</param>
    public void Read(LockBelief? holder, long? fence)
    {
        if (holder is not null && holder.IsValid() && fence != holder.Fence)
        {
            Violate(LeaderIsFound, "docs/concepts/per-object-store.md: LeaderAsync is linearizable",
                $"{holder} has held {holder.Name} throughout a read that found "
                    + $"{(fence is null ? "nobody" : $"fence {fence}")}");
        }
    }
}
