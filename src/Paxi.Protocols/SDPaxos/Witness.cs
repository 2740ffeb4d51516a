using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// With five voters, lets a view change recover slots in which only the sequencer and the owner have voted (see
/// SDPaxosMessages.cs). A witness stores its position in the log, and each owner's next commands without a gap.
/// </summary>
internal sealed class Witness
{
    /// <summary>With five voters, a majority without the sequencer lacks exactly one other replica.</summary>
    public const int Members = 5;

    /// <summary>
    /// The limit for each owner, chosen so that the commands of three owners fit a frame with the largest entry. A
    /// command beyond it is decided by ordinary votes.
    /// </summary>
    public const int MaxBytes = 256 << 10;

    private readonly Queue<HeldCommand>[] _held = [new(), new(), new(), new(), new()];
    private readonly int[] _bytes = new int[Members];

    /// <summary>Deletions that are written with the next command, and so after the votes that allow them.</summary>
    private readonly List<JournalWrite> _released = [];

    public Witness(IJournalStore store)
    {
        Place = SDPaxosJournal.ReadPlace(store);
        foreach (var (view, held) in SDPaxosJournal.ReadHeld(store))
        {
            if (Place?.View == view && Place.Members.IndexOf(held.Owner) is var owner && held.Index == Next(owner))
            {
                Add(owner, held);
            }
            else
            {
                _released.Add(SDPaxosJournal.Release(view, held));
            }
        }
    }

    /// <summary>The position in the log, without commands; null if the replica was never one of five voters.</summary>
    public WitnessReport? Place { get; private set; }

    public IEnumerable<HeldCommand> Held => _held.SelectMany(static held => held);

    /// <summary>
    /// Reconstructs the slots that an owner may have decided without a vote of this majority, as votes of their view.
    /// Only the last view whose barrier a voter has reached matters: that voter has votes for everything that earlier
    /// views decided, and later views had no witness.
    /// </summary>
    /// <param name="votes">The last chunk of each promise of a majority.</param>
    public static List<LogEntry> Infer(IReadOnlyList<ViewVote> votes)
    {
        var witnessStates = votes.Select(static vote => vote.WitnessState).OfType<WitnessReport>().ToList();
        var furthest = witnessStates.MaxBy(static report => (report.View, report.Slot));
        var absent = furthest?.Members.Where(member => votes.All(vote => vote.From != member)).ToList() ?? [];
        if (furthest is null || !absent.Remove(furthest.View.Owner) || absent is not [var owner])
        {
            return [];
        }

        var lastOrdered = furthest.Turns[furthest.Members.IndexOf(owner)];
        return [.. witnessStates.Where(report => report.View == furthest.View)
            .SelectMany(static report => report.Held)
            .Where(held => held.Owner == owner && held.Index > lastOrdered)
            .DistinctBy(static held => held.Index)
            .OrderBy(static held => held.Index)
            .TakeWhile((held, offset) => held.Index == lastOrdered + offset + 1)
            .Select(held => new LogEntry(furthest.Slot + (held.Index - lastOrdered), furthest.View, held.Batch))];
    }

    public WitnessReport? CreateReport() => Place is null ? null : Place with { Held = [.. Held] };

    public bool HoldsAny(int owner) => _held[owner].Count > 0;

    /// <summary>The index of the owner's command that can be held next.</summary>
    public long Next(int owner) => Place!.Turns[owner] + _held[owner].Count + 1;

    /// <summary>Advances the position when the replica votes for the barrier or a later order.</summary>
    /// <returns>The journal write that must be committed with the vote.</returns>
    public JournalWrite MoveTo(OAccept order, ImmutableArray<ReplicaId> members)
    {
        for (var owner = 0; owner < Members; owner++)
        {
            while (_held[owner].TryPeek(out var held) && (Place!.View != order.View || held.Index <= order.Turns[owner]))
            {
                _bytes[owner] -= _held[owner].Dequeue().Size;
                _released.Add(SDPaxosJournal.Release(Place.View, held));
            }
        }

        Place = new WitnessReport(order.View, members, order.Slot, order.Turns, []);
        return SDPaxosJournal.Place(Place);
    }

    /// <summary>Stores a command, whose index must be <see cref="Next"/>.</summary>
    /// <returns>The journal writes; null if there is no room.</returns>
    public JournalWrite[]? Hold(int owner, CAccept command)
    {
        var held = new HeldCommand(command.From, command.Index, command.Batch);
        if (_bytes[owner] + held.Size > MaxBytes)
        {
            return null;
        }

        Add(owner, held);
        JournalWrite[] writes = [.. _released, SDPaxosJournal.Hold(command.View, held)];
        _released.Clear();
        return writes;
    }

    private void Add(int owner, HeldCommand held)
    {
        _held[owner].Enqueue(held);
        _bytes[owner] += held.Size;
    }
}
