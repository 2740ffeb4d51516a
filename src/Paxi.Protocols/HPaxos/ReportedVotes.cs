using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.HPaxos;

/// <summary>Collects the votes of phase 1, and picks each slot's value by the rule in HPaxosMessages.cs.</summary>
/// <param name="first">The first slot that was asked about.</param>
internal sealed class ReportedVotes(long first)
{
    private readonly SlotRing<Slot> _slots = new(first, LogStore.LargestWindow);

    /// <param name="promise">A promise that <see cref="Phase1"/> has accepted, so it is no duplicate.</param>
    public void Add(Promise promise)
    {
        foreach (var entry in promise.Entries)
        {
            (_slots.Set(entry.Slot) ??= new Slot()).Add(entry, isDecided: entry.Slot <= promise.Decided);
        }
    }

    /// <summary>Forgets the slots up to this one.</summary>
    public void DropTo(long slot) => _slots.DropTo(slot);

    /// <summary>The only batch that may have been decided in the slot; a no-op if nobody has voted.</summary>
    public Batch Choose(long slot) => _slots.Contains(slot) && _slots[slot] is { } votes ? votes.Choice : Batch.NoOp;

    private sealed class Slot
    {
        private readonly List<(Batch Batch, int Votes)> _highest = [];
        private Ballot _ballot;

        /// <summary>
        /// A batch that was reported as decided overrides the count. After a membership change, only one member of a
        /// majority may have it, while the others have a batch that lost in the same ballot.
        /// </summary>
        private Batch? _decided;

        public Batch Choice => _decided ?? _highest.MaxBy(static known => known.Votes).Batch;

        public void Add(LogEntry vote, bool isDecided)
        {
            _decided ??= isDecided ? vote.Batch : null;
            if (vote.Ballot < _ballot)
            {
                return;
            }

            if (vote.Ballot > _ballot)
            {
                _ballot = vote.Ballot;
                _highest.Clear();
            }

            var index = _highest.FindIndex(known => known.Batch.ContentEquals(vote.Batch));
            if (index < 0)
            {
                _highest.Add((vote.Batch, 1));
            }
            else
            {
                _highest[index] = (_highest[index].Batch, _highest[index].Votes + 1);
            }
        }
    }
}
