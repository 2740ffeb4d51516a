using System.Collections.Immutable;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Which voters take part in the protocol, in their order, where a protocol decides only with all of them
/// (<c>IProtocol.LeavesOutAfter</c>): the others vote on epochs alone. Immutable, compared by content.
/// </summary>
public sealed record Lineup
{
    /// <param name="members">In their order.</param>
    /// <param name="whole">See <see cref="Whole"/>.</param>
    /// <exception cref="ArgumentException">Nobody is whole, or somebody is named twice.</exception>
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

    /// <summary>In their order.</summary>
    public ImmutableArray<ReplicaId> Members { get; }

    /// <summary>
    /// The first so many hold, durably, all that was decided before the epoch; the others have joined and may lack the
    /// last of it. As many as are known: one may be whole that is not counted. With 0 the members have all of it only
    /// together, and the protocol must gather it from each of them before it decides anything.
    /// </summary>
    public int Whole { get; }

    /// <summary>
    /// Where only one member is whole: the journals of the other voters together hold all that is decided, so they can
    /// go on when it loses its own.
    /// </summary>
    public bool HasSecondCopy { get; private init; }

    /// <summary>Whether that replica takes part.</summary>
    public bool Has(ReplicaId replica) => Members.Contains(replica);

    /// <summary>Whether that replica takes part and is known to hold all that was decided before.</summary>
    public bool IsWhole(ReplicaId replica) => Members.IndexOf(replica) is >= 0 and var place && place < Whole;

    /// <summary>These members in their order, but those that are whole first; null when none is.</summary>
    public static Lineup? Of(IEnumerable<ReplicaId> members, Func<ReplicaId, bool> isWhole)
    {
        var all = members.ToArray();
        var whole = all.Where(isWhole).ToArray();
        return whole.Length == 0 ? null : new Lineup([.. whole, .. all.Except(whole)], whole.Length);
    }

    /// <summary>Those that are among these voters; null when none of them is known to be whole.</summary>
    public Lineup? For(ImmutableArray<ReplicaId> voters) =>
        Of(Members.Where(member => voters.Contains(member)), IsWhole);

    public bool Equals(Lineup? other) =>
        other is not null && Whole == other.Whole && HasSecondCopy == other.HasSecondCopy
        && Members.SequenceEqual(other.Members);

    public override int GetHashCode() => HashCode.Combine(Whole, Members.Length);

    public override string ToString() => string.Join(" > ", Members);

    /// <summary>Of whom nobody is known to be whole, and who hold all that was decided together.</summary>
    internal static Lineup Gathering(ImmutableArray<ReplicaId> members) => new(members, 0, minCaughtUp: 0);

    /// <summary>
    /// For a lineup that follows one in which the others had a second copy. A single member would decide alone, and so
    /// end that.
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

    /// <exception cref="WireFormatException">The bytes are no such list.</exception>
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
