using Paxi.Actors;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.Chain;

/// <content>
/// The head of an epoch in which nobody has everything. One of the members took part in each decision, and none takes messages of earlier epochs any more. So this is phase 1 of Paxos with all of them as the quorum: in
/// each slot the entry of the highest ballot is the one that may be decided.
/// </content>
internal sealed partial class ChainActor
{
    /// <summary>Null once the epoch is begun, and where the head has everything.</summary>
    private Gathering? _gathering;

    private void GatherAgain()
    {
        if (_gathering is not { } gathering)
        {
            return;
        }

        foreach (var member in _chain.Where(gathering.Next.ContainsKey))
        {
            _context.Links.Send(member, new Gather(_self, gathering.Next[member]));
        }
    }

    private void OnGather(Gather gather) =>
        _context.Links.Send(gather.From, new Gathered(_self, gather.Slot, _log.Decided, _log.Read(Math.Max(gather.Slot, _log.Decided + 1), _log.Last, LogKeeper.ChunkBytes)));

    private void OnGathered(Gathered answer)
    {
        if (_gathering is not { } gathering || !gathering.Next.TryGetValue(answer.From, out var asked) || asked != answer.Slot)
        {
            return;
        }

        if (answer.Decided > _log.Decided)
        {
            // The learner fetches that first; the member is asked again.
            Learn(answer.Decided, answer.From);
            return;
        }

        if (!answer.Entries.All(entry => entry.Slot <= _log.Decided || _log.CanHold(entry.Slot)))
        {
            // No replica takes what is that far ahead.
            return;
        }

        foreach (var entry in answer.Entries.Where(entry => !gathering.Highest.TryGetValue(entry.Slot, out var other) || entry.Ballot > other.Ballot))
        {
            gathering.Highest[entry.Slot] = entry;
        }

        if (answer.Entries is [.., var last])
        {
            gathering.Next[answer.From] = last.Slot + 1;
            _context.Links.Send(answer.From, new Gather(_self, last.Slot + 1));
        }
        else if (gathering.Next.Remove(answer.From) && gathering.Next.Count == 0)
        {
            _gathering = null;
            Begin(gathering.Highest);
            Advance();
        }
    }

    private sealed class Gathering(IEnumerable<ReplicaId> members)
    {
        /// <summary>The slot from which on a member has not told yet; who has told all is not listed.</summary>
        public Dictionary<ReplicaId, long> Next { get; } = members.ToDictionary(static member => member, static _ => 1L);

        /// <summary>By slot. No more than the members have without knowing it to be decided.</summary>
        public Dictionary<long, LogEntry> Highest { get; } = [];
    }
}
