using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The ranges that the local acceptor has promised to any replica, and the subset that this replica holds (rule 4 in
/// RangeMessages.cs).
/// </summary>
internal sealed class HeldRanges(ReplicaContext context)
{
    /// <summary>Each held range, with the keys that its quorum has reported.</summary>
    private Dictionary<RangeBallot, KeyFilter> _held = [];

    /// <summary>The promises of the local acceptor.</summary>
    public RangeFloors Floors { get; private set; } = RangeJournal.Read(context.Store);

    public int Count => _held.Count;

    public bool Holds(RangeBallot range) => _held.ContainsKey(range);

    /// <summary>
    /// The range in which the key would be created, whichever replica holds it; null if there is none. A range excludes
    /// the keys of a placement rule with a longer prefix, because those keys have other quorums.
    /// </summary>
    public RangeBallot? RangeOf(ObjectKey key) => Floors.Of(key) is { Ballot.IsZero: false } range
        && range.Prefix.Length >= context.KeyQuorums.Of(key).PrefixBytes.Length ? range : null;

    /// <summary>The ballot in which this replica may create the key; null if the key needs phase 1.</summary>
    /// <param name="key">A key for which the router has no ballot.</param>
    public Ballot? BallotFor(ObjectKey key) =>
        _held.Count > 0 && RangeOf(key) is { } range && _held.TryGetValue(range, out var existing)
        && !existing.MayContain(key) ? range.Ballot : null;

    public void Add(RangeBallot range, KeyFilter existing)
    {
        _held[range] = existing;
        Update(Floors);
    }

    /// <summary>Drops the ranges that a higher ballot has replaced.</summary>
    public void Update(RangeFloors floors)
    {
        Floors = floors;
        _held = _held.Where(held => floors.Ranges.Contains(held.Key)).ToDictionary();
    }

    /// <summary>Keeps the previous epoch's ranges. That needs the same quorums and the router's table.</summary>
    public void Resume(HeldRanges before)
    {
        _held = before._held;
        Update(Floors);
    }
}
