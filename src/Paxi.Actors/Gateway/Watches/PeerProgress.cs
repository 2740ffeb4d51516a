using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Finds out whether a replica that serves watches is cut off or lags, which its own state cannot show. It asks the
/// other voters for their revisions, by the local read that any client may send. The cost does not depend on the number
/// of watches, and no watch waits for an answer.
/// </summary>
/// <param name="hasTotalOrder">
/// If false, there is no revision to compare, and a zone that is cut off as a whole keeps its watchers.
/// </param>
internal sealed class PeerProgress(ReplicaContext context, ulong session, bool hasTotalOrder)
{
    /// <summary>A peer counts as reachable for this many rounds after its last answer.</summary>
    private const int ReachableRounds = 2;

    private readonly long[] _answeredIn = new long[context.Members.Length];
    private long _round;

    /// <summary>The highest revision that a peer has reported in this round, and in the one before.</summary>
    private long _highestRevision;
    private long _previousHighestRevision;

    /// <summary>Whether watchers should move to another replica.</summary>
    public bool IsStale { get; private set; }

    /// <summary>This replica, and the voters that have answered recently.</summary>
    public IReadOnlyList<ReplicaId> Reachable { get; private set; } = [];

    /// <summary>Evaluates the answers so far, and asks again.</summary>
    /// <param name="revision">This replica's current revision.</param>
    public void Ask(long revision)
    {
        Reachable = [.. context.Members
            .Where((member, index) => member == context.Self || _round - _answeredIn[index] < ReachableRounds)];
        var hasQuorum = ReachesMajority(static _ => true) || context.Quorums.HasBothQuorums(Reachable)
            || (!hasTotalOrder && ReachesMajority(member => member.Zone == context.Self.Zone));

        // A replica with a stalled disk reaches its peers, but cannot follow them into another epoch.
        IsStale = revision < _previousHighestRevision || !hasQuorum || context.IsDiskStalled;
        (_round, _previousHighestRevision, _highestRevision) = (_round + 1, _highestRevision, 0);

        var body = new WireWriter();
        body.Raw(hasTotalOrder ? StoreRequest.Mark : []);
        KeyValueCodec.Write(hasTotalOrder ? new GetStoreStatus() : new Get("revisions"), body);
        for (var index = 0; index < context.Members.Length; index++)
        {
            if (context.Members[index] != context.Self)
            {
                // The sequence number identifies the peer.
                var block = BatchWriter.Block(session, 1, [(index + 1, body.WrittenMemory)]);
                context.Links.Send(
                    context.Members[index], new Forward(context.Self, Hops: 1, session, _round, ReadMode.Any, block));
            }
        }
    }

    /// <summary>Records a peer's answer to <see cref="Ask"/>. Returns false for any other reply.</summary>
    public bool TryTake(ClientReplies replies)
    {
        if (replies.Session != session)
        {
            return false;
        }

        try
        {
            var reader = new ResultReader(replies);
            if (reader.Next() && reader.Sequence >= 1 && reader.Sequence <= _answeredIn.Length)
            {
                _answeredIn[reader.Sequence - 1] = _round;
                if (hasTotalOrder && reader.Status == CommandStatus.Done)
                {
                    _highestRevision =
                        Math.Max(_highestRevision, StoreResultReader.Read(new GetStoreStatus(), reader.Body).Revision);
                }
            }
        }
        catch (WireFormatException)
        {
            // An answer that cannot be read is treated as lost.
        }

        return true;
    }

    /// <summary>Whether a majority of the selected voters is reachable, with a peer unless it has none.</summary>
    private bool ReachesMajority(Func<ReplicaId, bool> counts)
    {
        var reachable = Reachable.Count(counts);
        return 2 * reachable > context.Members.Count(counts) && reachable >= Math.Min(2, context.Members.Length);
    }
}
