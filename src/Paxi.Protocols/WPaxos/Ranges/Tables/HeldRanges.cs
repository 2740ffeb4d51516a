using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The router's view of the ranges: those that its acceptor has promised to any replica, and among them those that it
/// holds (rule 4 in RangeMessages.cs).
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
    /// The range in which the key would be created, whoever holds it; null if there is none. A range says nothing about
    /// the keys of a placement rule within it, because they have other quorums.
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

    /// <summary>Continues with the ranges of an epoch that had the same quorums, and whose table is kept too.</summary>
    public void Resume(HeldRanges before)
    {
        _held = before._held;
        Update(Floors);
    }
}
