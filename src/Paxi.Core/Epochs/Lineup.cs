using System.Collections.Immutable;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The in-sync replica set: the ordered list of voters that take part in a protocol which needs all its participants
/// for a decision (<c>IProtocol.LeavesOutAfter</c>). The other voters vote only on epochs. Immutable and compared by
/// content.
/// </summary>
public sealed record Lineup
{
    /// <param name="members">The members, in order.</param>
    /// <param name="whole">How many of them are caught up. See <see cref="Whole"/>.</param>
    /// <exception cref="ArgumentException">No member is caught up, or a member is listed twice.</exception>
    public Lineup(ImmutableArray<ReplicaId> members, int whole)
        : this(members, whole, minCaughtUp: 1)
    {
    }

    private Lineup(ImmutableArray<ReplicaId> members, int whole, int minCaughtUp)
    {
        (Members, Whole) = (members, whole);
        if (whole < minCaughtUp || members.IsEmpty || whole > members.Length
            || members.Distinct().Count() < members.Length)
        {
            throw new ArgumentException($"{whole} whole members of {string.Join(", ", members)}", nameof(whole));
        }
    }

    /// <summary>The members, in order.</summary>
    public ImmutableArray<ReplicaId> Members { get; }

    /// <summary>
    /// How many members, counted from the first, are known to be caught up: they durably hold everything that was
    /// decided before the epoch. The others joined later and may lack the latest decisions. With 0, the members hold
    /// all decisions only together, and the protocol must collect them from each member before it decides anything.
    /// </summary>
    public int Whole { get; }

    /// <summary>
    /// True if only one member is caught up, but the journals of the other voters together also hold every decision.
    /// They can then continue if that member loses its journal.
    /// </summary>
    public bool HasSecondCopy { get; private init; }

    /// <summary>Whether the replica is in the set.</summary>
    public bool Has(ReplicaId replica) => Members.Contains(replica);

    /// <summary>Whether the replica is in the set and is known to be caught up.</summary>
    public bool IsWhole(ReplicaId replica) => Members.IndexOf(replica) is >= 0 and var place && place < Whole;

    /// <summary>
    /// Creates a set of these members in their order, with the caught-up ones first. Returns null if none is caught up.
    /// </summary>
    public static Lineup? Of(IEnumerable<ReplicaId> members, Func<ReplicaId, bool> isWhole)
    {
        var all = members.ToArray();
        var whole = all.Where(isWhole).ToArray();
        return whole.Length == 0 ? null : new Lineup([.. whole, .. all.Except(whole)], whole.Length);
    }

    /// <summary>The members that are among these voters, or null if none of them is known to be caught up.</summary>
    public Lineup? For(ImmutableArray<ReplicaId> voters) =>
        Of(Members.Where(member => voters.Contains(member)), IsWhole);

    public bool Equals(Lineup? other) =>
        other is not null && Whole == other.Whole && HasSecondCopy == other.HasSecondCopy
        && Members.SequenceEqual(other.Members);

    public override int GetHashCode() => HashCode.Combine(Whole, Members.Length);

    public override string ToString() => string.Join(" > ", Members);

    /// <summary>
    /// Creates a set in which no member is known to be caught up, but all together hold every decision.
    /// </summary>
    internal static Lineup Gathering(ImmutableArray<ReplicaId> members) => new(members, 0, minCaughtUp: 0);

    /// <summary>
    /// Carries <see cref="HasSecondCopy"/> over from the previous set. A set of one member cannot have it, because that
    /// member decides alone.
    /// </summary>
    internal Lineup WithSecondCopy() => this with { HasSecondCopy = Whole == 1 && Members.Length > 1 };

    internal void Write(WireWriter writer)
    {
        Epoch.Write(writer, Members);
        writer.VarInt(Whole);
        if (HasSecondCopy)
        {
            writer.Bool(true);
        }
    }

    /// <exception cref="WireFormatException">The bytes are not a valid in-sync set.</exception>
    internal static Lineup Read(ref WireReader reader)
    {
        var members = Epoch.ReadIds(ref reader);
        var whole = reader.VarInt();
        try
        {
            var lineup = new Lineup(members, whole is >= 0 and <= VoteSet.MaxMembers ? (int)whole : -1, minCaughtUp: 0);
            return !reader.End && reader.Bool() ? lineup.WithSecondCopy() : lineup;
        }
        catch (ArgumentException fault)
        {
            throw new WireFormatException(fault.Message);
        }
    }
}
