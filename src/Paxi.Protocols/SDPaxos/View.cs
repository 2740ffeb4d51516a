using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.SDPaxos;

/// <summary>The in-memory state of the current view (see SDPaxosMessages.cs). Members are given by index.</summary>
/// <param name="run">How often the replica has entered this view before.</param>
internal sealed class View(Ballot ballot, QuorumSystem quorums, int self, long run)
{
    private readonly long[] _voted = new long[quorums.Members.Length];

    public Ballot Ballot => ballot;

    public int Sequencer { get; } = quorums.IndexOf(ballot.Owner);

    /// <summary>Whether the view and the run number are durable.</summary>
    public bool IsEntered { get; set; }

    public CommandLog[] Commands { get; } = [.. quorums.Members.Select(static _ => new CommandLog())];

    /// <summary>Orders that wait for their command, or for an earlier slot.</summary>
    public Backlog<OAccept> Orders { get; } = new();

    /// <summary>The index of this replica's last command.</summary>
    public long Index { get; set; } = CommandLog.StartOf(run);

    /// <summary>The last slot whose order this replica has accepted.</summary>
    public long Ordered { get; private set; }

    /// <summary>The index of each member's last command up to that slot.</summary>
    public ImmutableArray<long> Turns { get; private set; } = [];

    /// <summary>
    /// The slot after which all slots up to <see cref="Ordered"/> hold consecutive commands of this replica. A witness
    /// must have voted up to it before it can help to decide them.
    /// </summary>
    public long Anchor { get; private set; }

    /// <summary>This replica's votes up to this slot are durable.</summary>
    public long Durable => _voted[self];

    /// <summary>Every slot up to this one is decided, with the command that this view ordered.</summary>
    public long Commit { get; private set; }

    /// <summary>See <see cref="OCommit.Barrier"/>; 0 until it is known.</summary>
    public long Barrier { get; set; }

    /// <summary>Some witness has voted up to this slot.</summary>
    public long WitnessedSlot { get; private set; }

    /// <summary>Some witness has stored this replica's commands up to this index.</summary>
    public long WitnessedIndex { get; set; }

    /// <summary>The last slot whose order an <see cref="OCommit"/> has reported as sent.</summary>
    public long Expected { get; set; }

    /// <summary>The slot and time of the last <see cref="Missing"/> request.</summary>
    public (long Slot, TimeSpan At) Asked { get; set; }

    public long TurnOf(int member) => Turns.IsEmpty ? 0 : Turns[member];

    public void MoveTo(long slot, ImmutableArray<long> turns)
    {
        var isOwnNextCommand =
            slot == Ordered + 1 && !Turns.IsEmpty && !turns.IsEmpty && turns[self] == Turns[self] + 1;
        (Ordered, Turns, Anchor) = (slot, turns, isOwnNextCommand ? Anchor : slot);
        Orders.DropTo(slot);
        for (var owner = 0; owner < turns.Length; owner++)
        {
            Commands[owner].DropTo(turns[owner]);
        }
    }

    public void Committed(long slot) => Commit = Math.Max(Commit, slot);

    /// <summary>Records that the member's votes up to that slot are durable, and advances the commit index.</summary>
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
