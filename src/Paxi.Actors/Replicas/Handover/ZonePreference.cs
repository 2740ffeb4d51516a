using System.Collections.Immutable;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Decides when the leader should move to a preferred zone: when a voter there has answered its probes for the stable
/// period. Each recent move or attempt doubles that period, so an unreliable zone causes fewer and fewer elections.
/// </summary>
internal sealed class ZonePreference(ReplicaContext context, HandoverOptions options)
{
    private const int MaxDoublings = 6;

    private readonly Dictionary<ReplicaId, (TimeSpan Since, TimeSpan Last)> _ready = [];
    private int _doublings;
    private TimeSpan _attemptedAt;

    /// <summary>The voters in zones that are preferred to this replica's, with the best first.</summary>
    public ImmutableArray<ReplicaId> Better { get; } =
    [
        .. context.Members.Where(voter => options.RankOf(voter) < options.RankOf(context.Self))
            .OrderBy(options.RankOf),
    ];

    public void OnReady(ReplicaId voter, TimeSpan now) =>
        _ready[voter] = (ReadySince(voter, now) ?? now, now);

    /// <summary>Records an attempt by any leader, because the next attempt may be this replica's.</summary>
    public void OnAttempt(TimeSpan now)
    {
        (_doublings, _attemptedAt) = (Math.Min(Doublings(now) + 1, MaxDoublings), now);
        _ready.Clear();
    }

    /// <summary>A stable voter in the best zone that has a healthy one; null if the leader should stay.</summary>
    public ReplicaId? Select(TimeSpan now)
    {
        int? bestRank = null;
        foreach (var voter in Better)
        {
            if (ReadySince(voter, now) is { } since && options.RankOf(voter) == (bestRank ??= options.RankOf(voter))
                && _ready[voter].Last - since >= options.StablePeriod * (1 << Doublings(now)))
            {
                return voter;
            }
        }

        return null;
    }

    private TimeSpan? ReadySince(ReplicaId voter, TimeSpan now) =>
        _ready.TryGetValue(voter, out var ready) && now - ready.Last <= options.ElectionTimeout ? ready.Since : null;

    /// <summary>The back-off ends after twice its longest period without an attempt.</summary>
    private int Doublings(TimeSpan now) =>
        now - _attemptedAt > options.StablePeriod * (2 << MaxDoublings) ? 0 : _doublings;
}
