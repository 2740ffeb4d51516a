using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>Reads the acceptor's promises and votes in chunks, for a new voter that copies them.</summary>
internal sealed class TableReader(ReplicaContext context, AcceptorTable table)
{
    /// <summary>The acceptor's incarnation ID. The indexes of the rows change with each restart.</summary>
    private readonly ulong _start = unchecked((ulong)context.Random($"{WPaxosRoles.Acceptor}-start").NextInt64());

    /// <summary>The next promises and votes for a joining voter, about as many as fit into the bytes.</summary>
    public Holdings ReadHoldings(HoldingsRequest request, int bytes)
    {
        var objects = new List<Holding>();
        var (index, after, room) = (request.Index, request.After, bytes);
        while (index < table.Objects)
        {
            var key = table.KeyAt((int)index);
            var (row, isFirst) = (table.Find(key), objects.Count == 0);
            var holding = new Holding(key, row.Ballot, row.Truncated, []);
            var (votes, isLast) = row.ReadVotes(after, room - holding.Size, atLeastOne: isFirst);
            holding = holding with { Votes = votes };
            room -= holding.Size;

            // At least part of the first object is sent, whatever its size.
            if (!isFirst && (room < 0 || (votes.Count == 0 && !isLast)))
            {
                break;
            }

            objects.Add(holding);
            after = isLast ? 0 : votes[^1].Place.Slot;
            if (!isLast)
            {
                break;
            }

            index++;
        }

        // An index past the end belongs to an earlier start, which the requester detects from the start ID.
        return new Holdings(context.Self, request.Round, _start, request.Index, request.After,
            index, after, index >= table.Objects, objects);
    }
}
