using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Forgets receipts by rule 7 in TransactionMessages.cs. Each replica does that for itself, and writes nothing. So a
/// restart or a fetched state can bring a receipt back, and it is then forgotten again. A pass visits all receipts:
/// <code>
/// a receipt's first pass   nothing, because the named slots may not be in the executed logs yet
/// its second pass          asks a small phase-2 quorum, which is usually enough
/// its later passes         ask all members
/// </code>
/// </summary>
internal sealed class ReceiptForgetting(ReplicaContext context, WPaxosOptions options, Receipts receipts)
    : IReceiptRemoval
{
    /// <summary>A query takes no further receipt at either size.</summary>
    private const int PlacesPerQuery = 1024, BytesPerQuery = 64 << 10;

    /// <summary>A long pass takes several steps, so that it fills neither the links nor the mailboxes.</summary>
    private const int QueriesPerStep = 16;

    /// <summary>The answers to older queries are ignored.</summary>
    private const int MaxOpenQueries = 256;

    private readonly ulong _start = unchecked((ulong)context.Random("receipts").NextInt64());
    private readonly int _self = context.Quorums.IndexOf(context.Self);
    private readonly VoteSet _everyone = VoteSet.All(context.Members.Length);
    private readonly Dictionary<long, CoverageRound> _open = [];
    private readonly QueryWindows _windows = new(context.Members.Length, options.ElectionTimeout);

    /// <summary>The receipts that the current pass has yet to ask about, by the members to ask.</summary>
    private readonly OrderedDictionary<VoteSet, Queue<HeldReceipt>> _due = [];

    private TimeSpan _nextPassAt;
    private long _lastRound;

    /// <summary>The time of the last step.</summary>
    private TimeSpan _now;

    public long[][]? PlanDrops(IReadOnlyList<Place> places)
    {
        var full = new Queue<HeldReceipt>();
        for (var index = 0; index < places.Count; index++)
        {
            var key = places[index].Object;
            if (receipts.Objects.GetValueOrDefault(key) is { } held && !Receipts.HasRoom(held.Bytes, places, index))
            {
                foreach (var receipt in held.Items.Where(static receipt => !receipt.IsReleased))
                {
                    full.Enqueue(new HeldReceipt(key, receipt));
                }

                Ask(_everyone, full, QueriesPerStep);
                return null;
            }
        }

        return [.. places.Select(static _ => Array.Empty<long>())];
    }

    public void Step(TimeSpan now)
    {
        // A replica that is joining has no acceptor in any quorum, and the acceptors would not answer it.
        if (_self < 0)
        {
            return;
        }

        _now = now;
        if (_due.Count == 0 && now >= _nextPassAt)
        {
            _nextPassAt = now + options.ElectionTimeout;
            BeginPass();
        }

        for (var left = QueriesPerStep; left > 0 && _due.Count > 0;)
        {
            var (members, queue) = _due.GetAt(0);
            left -= Ask(members, queue, left);
            if (queue.Count > 0)
            {
                return;
            }

            _due.RemoveAt(0);
        }
    }

    /// <returns>False if another role has asked.</returns>
    public bool TryTake(CoverageKnown known)
    {
        if (known.Start != _start)
        {
            return false;
        }

        var member = context.Quorums.IndexOf(known.From);
        if (member < 0)
        {
            return true;
        }

        _windows.OnAnswer(member, known.Round);
        if (_open.GetValueOrDefault(known.Round) is { } round)
        {
            round.Record(member, known.Slots);
            receipts.Release(round.TakeUnneeded(context.KeyQuorums, _self));
            if (round.IsOver)
            {
                _open.Remove(known.Round);
            }
        }

        return true;
    }

    private void BeginPass()
    {
        if (receipts.Objects.Count == 0)
        {
            _open.Clear();
            return;
        }

        VoteSet[] quorums = [.. context.KeyQuorums.Groups.Select(SmallQuorumOf)];
        foreach (var (key, held) in receipts.Objects)
        {
            var quorum = quorums[context.KeyQuorums.Of(key).Index];
            foreach (var receipt in held.Items)
            {
                if (receipt.IsReleased || ++receipt.Passes == 1)
                {
                    continue;
                }

                var members = receipt.Passes == 2 ? quorum : _everyone;
                if (!_due.TryGetValue(members, out var queue))
                {
                    _due.Add(members, queue = []);
                }

                queue.Enqueue(new HeldReceipt(key, receipt));
            }
        }
    }

    private VoteSet SmallQuorumOf(KeyGroup group) => group.Quorums.SmallestPhase2(_self).With(_self);

    /// <summary>
    /// The members to ask now. If one of the wanted members is behind with its answers, all others replace it. The set
    /// is empty if their answers would not be enough.
    /// </summary>
    private VoteSet ChooseTargets(VoteSet wanted)
    {
        var open = _windows.FindOpen(_now);
        if (wanted.Except(open).IsEmpty)
        {
            return wanted;
        }

        var hasQuorum = context.KeyQuorums.Groups.Any(group => group.Quorums.IsPhase2Quorum(open));
        return hasQuorum && open.Contains(_self) ? open : VoteSet.Empty;
    }

    /// <summary>Asks about the first receipts of the queue, and returns the number of queries.</summary>
    private int Ask(VoteSet wanted, Queue<HeldReceipt> queue, int maxQueries)
    {
        var count = 0;
        for (; count < maxQueries && queue.Count > 0; count++)
        {
            var members = ChooseTargets(wanted);
            if (members.IsEmpty)
            {
                break;
            }

            var round = new CoverageRound(members);
            while (queue.TryPeek(out var next) && round.HasRoom(next.Receipt, PlacesPerQuery, BytesPerQuery))
            {
                round.Add(queue.Dequeue());
            }

            _open.Add(++_lastRound, round);
            _open.Remove(_lastRound - MaxOpenQueries);
            var query = new CoverageQuery(context.Self, _start, _lastRound, round.Places);
            foreach (var member in members)
            {
                _windows.OnSent(member, _lastRound, _now);
                context.Links.Send(context.Members[member], query);
            }
        }

        return count;
    }
}
