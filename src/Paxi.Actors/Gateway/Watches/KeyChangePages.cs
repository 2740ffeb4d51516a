using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Answers the reads of watches where each key has its own log. The store has no history then, so the pages come from
/// this replica's feed of <see cref="RecentChanges"/>. A read carries a position in the feed instead of a revision, and
/// the feed's ID instead of an index. Both are invalid at another replica, or after the feed closes.
/// </summary>
/// <param name="start">The first position of the feed, which no other feed has.</param>
internal sealed class KeyChangePages(ReplicaId self, long start, QuorumContact contact)
{
    /// <summary>The size limit of a page. Only a page with a single change may exceed it.</summary>
    private const int PageBytes = 1 << 20;

    private readonly int _id = 1 + (int)(start % int.MaxValue);

    /// <summary>Whether the read continues this feed.</summary>
    public bool Continues(ReadChanges read, RecentChanges recent) =>
        read.FromIndex == _id && read.FromRevision <= recent.End;

    /// <param name="position">The read's keys have not changed before this position.</param>
    public ClientReplies Answer(HeldRead held, long position, RecentChanges recent)
    {
        var results = new ResultBlocks(1);
        results.Begin(held.Batch.Session);
        if (held.Read.FromRevision == 0 || (Continues(held.Read, recent) && position >= recent.Start))
        {
            var from = held.Read.FromRevision == 0 ? recent.End : position;
            results.Add(held.Sequence, CommandStatus.Done, Page(recent, from, held).WrittenSpan);
        }
        else
        {
            results.Add(held.Sequence, CommandStatus.Invalid, StoreRefusals.Body(
                StoreFault.Compacted, $"replica {self} does not have the changes from there on; scan the keys again"));
        }

        // The answer has no slot, so that field carries WatchHold.CutOffRanges.
        var cutOff = held.Read.Ranges.Skip(1).Count(contact.IsStale);
        return new ClientReplies(held.Batch.Session, self, cutOff, Ballot.Zero, 0, 1, results.ToBlocks()[0].Results);
    }

    /// <summary>An encoded change ends with the byte that stands for no previous state.</summary>
    private static void Write(ChangedKey changed, WireWriter page)
    {
        page.Raw(changed.Previous.IsEmpty ? changed.Change.AsSpan() : changed.Change.AsSpan(..^1));
        page.Raw(changed.Previous.Span);
    }

    private WireWriter Page(RecentChanges recent, long from, HeldRead held)
    {
        var (changes, bytes, next) = (new List<ChangedKey>(), 0, recent.End);
        foreach (var found in recent.From(from, held.Ranges))
        {
            var changed = held.Read.WantsPrevious ? found : found with { Previous = default };
            var size = changed.Change!.Length + changed.Previous.Length;
            if (changes.Count > 0 && bytes + size > PageBytes)
            {
                next = changed.Position;
                break;
            }

            changes.Add(changed);
            bytes += size;
        }

        var page = new WireWriter(bytes + 32);
        page.VarUInt((ulong)recent.End - 1);
        page.VarInt(changes.Count);
        changes.ForEach(changed => Write(changed, page));
        page.VarUInt((ulong)next);
        page.VarUInt((ulong)_id);
        if (held.Read.WantsPrevious)
        {
            page.Bool(true);
        }

        return page;
    }
}
