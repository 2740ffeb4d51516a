using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.SDPaxos;

/// <summary>What a replica has in memory of the view that it takes part in. Members are named by their indexes.</summary>
/// <param name="run">How often the replica has entered this view before.</param>
internal sealed class View(Ballot ballot, QuorumSystem quorums, int self, long run)
{
    private readonly long[] _voted = new long[quorums.Members.Length];

    public Ballot Ballot => ballot;

    public int Sequencer { get; } = quorums.IndexOf(ballot.Owner);

    /// <summary>The view and the run are on the disk.</summary>
    public bool IsEntered { get; set; }

    public CommandLog[] Commands { get; } = [.. quorums.Members.Select(static _ => new CommandLog())];

    /// <summary>Orders that wait for their command, or for an earlier slot.</summary>
    public Backlog<OAccept> Orders { get; } = new();

    /// <summary>Of the last own command.</summary>
    public long Index { get; set; } = CommandLog.StartOf(run);

    /// <summary>The last slot whose order was taken.</summary>
    public long Ordered { get; private set; }

    /// <summary>Of that order.</summary>
    public ImmutableArray<long> Turns { get; private set; } = [];

    /// <summary>Behind this slot, up to <see cref="Ordered"/>, there are only own commands, each with the next index.</summary>
    public long Anchor { get; private set; }

    /// <summary>The own votes up to this slot are on the disk.</summary>
    public long Durable => _voted[self];

    /// <summary>Every slot up to this one is decided, with what this view has there.</summary>
    public long Commit { get; private set; }

    /// <summary>See <see cref="OCommit.Barrier"/>; 0 until it is known.</summary>
    public long Barrier { get; set; }

    /// <summary>Some witness has voted up to this slot.</summary>
    public long WitnessedSlot { get; private set; }

    /// <summary>Some witness has the own commands up to this index.</summary>
    public long WitnessedIndex { get; set; }

    /// <summary>What the last <see cref="OCommit"/> said was sent.</summary>
    public long Expected { get; set; }

    /// <summary>The last <see cref="Missing"/>.</summary>
    public (long Slot, TimeSpan At) Asked { get; set; }

    public long TurnOf(int member) => Turns.IsEmpty ? 0 : Turns[member];

    public void MoveTo(long slot, ImmutableArray<long> turns)
    {
        var goesOn = slot == Ordered + 1 && !Turns.IsEmpty && !turns.IsEmpty && turns[self] == Turns[self] + 1;
        (Ordered, Turns, Anchor) = (slot, turns, goesOn ? Anchor : slot);
        Orders.DropTo(slot);
        for (var owner = 0; owner < turns.Length; owner++)
        {
            Commands[owner].DropTo(turns[owner]);
        }
    }

    public void Committed(long slot) => Commit = Math.Max(Commit, slot);

    /// <summary>The member's votes up to that slot are durable.</summary>
    public void Count(int member, long slot)
    {
        if (slot <= _voted[member])
        {
            return;
        }

        _voted[member] = slot;
        if (member != self && member != Sequencer)
        {
            WitnessedSlot = Math.Max(WitnessedSlot, slot);
        }

        foreach (var reached in _voted)
        {
            if (reached > Commit && quorums.IsPhase2Quorum(VotesFor(reached)))
            {
                Commit = reached;
            }
        }
    }

    private VoteSet VotesFor(long slot)
    {
        var votes = VoteSet.Empty;
        for (var member = 0; member < _voted.Length; member++)
        {
            votes = _voted[member] >= slot ? votes.With(member) : votes;
        }

        return votes;
    }
}
