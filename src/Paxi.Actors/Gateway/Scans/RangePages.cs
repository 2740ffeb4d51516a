using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>Merges the replicas' reports into one encoded page of a scan (see RangeMessages.cs).</summary>
internal static class RangePages
{
    /// <summary>Builds a page from this replica's report alone; null if it lacks the state of a key.</summary>
    public static WireWriter? Local(RangeReport report)
    {
        var (page, claims) = (BeginPage(), report.Claims);
        for (var index = 0; index < claims.Count;)
        {
            // A key may be in two logs. The later one is that of the replica's zone, which is ahead of the copy in the
            // log of all zones.
            var (key, state) = (claims[index].Key, default(byte[]));
            for (; index < claims.Count && claims[index].Key == key; index++)
            {
                // If this replica lags in its zone's log, the copy is newer. A watch would never get that state again.
                var isOlder = report.Scan.WantsDeleted && RevisionIn(claims[index].State) < RevisionIn(state);
                state = isOlder ? state : claims[index].State ?? state;
            }

            if (state is null)
            {
                return null;
            }

            AddKey(page, key, state);
        }

        return EndPage(page, report.Next);
    }

    /// <summary>Builds a page from the answers of a quorum, by the rules in RangeMessages.cs.</summary>
    /// <param name="answers">The answers of a phase-1 quorum of every log.</param>
    public static WireWriter Complete(
        IReadOnlyList<RangeAnswer> answers, IReadOnlyList<QuorumSystem> logs, ScanKeys scan)
    {
        var (page, room) = (BeginPage(), new PageRoom(scan.Limit));
        var ends = answers.Select(static answer => answer.Next);
        var next = scan.Descending ? ends.Max() : ends.Min();
        var cursors = new int[answers.Count];
        var claims = new List<(ReplicaId From, KeyClaim Claim)>();
        while (TakeFirst(scan, answers, cursors, claims) is { } key
            && (next is not { } end || scan.Compare(key, end) < 0))
        {
            if (room.IsFull)
            {
                return EndPage(page, key);
            }

            var state = AgreedState(claims, logs);
            AddKey(page, key, state);
            room.Take(key, state);
        }

        return EndPage(page, next);
    }

    /// <summary>Takes the first remaining key of the scan, and fills the list with all reports of it.</summary>
    private static ObjectKey? TakeFirst(
        ScanKeys scan, IReadOnlyList<RangeAnswer> answers, int[] cursors, List<(ReplicaId, KeyClaim)> claims)
    {
        ObjectKey? first = null;
        for (var index = 0; index < cursors.Length; index++)
        {
            if (Current(index) is { } claim && (first is not { } key || scan.Compare(claim.Key, key) < 0))
            {
                first = claim.Key;
            }
        }

        claims.Clear();
        for (var index = 0; index < cursors.Length; index++)
        {
            for (; Current(index) is { } claim && claim.Key == first; cursors[index]++)
            {
                claims.Add((answers[index].From, claim));
            }
        }

        return first;

        KeyClaim? Current(int index) =>
            cursors[index] < answers[index].Claims.Count ? answers[index].Claims[cursors[index]] : null;
    }

    /// <summary>The state on which a phase-1 quorum of one log agrees; null if there is none.</summary>
    private static byte[]? AgreedState(List<(ReplicaId From, KeyClaim Claim)> claims, IReadOnlyList<QuorumSystem> logs)
    {
        foreach (var (_, candidate) in claims)
        {
            if (candidate is not { State: not null, Digest: not null } || candidate.Log >= logs.Count)
            {
                continue;
            }

            var (quorums, votes) = (logs[candidate.Log], VoteSet.Empty);
            foreach (var (from, claim) in claims)
            {
                if (claim.Log == candidate.Log && claim.Digest == candidate.Digest
                    && quorums.IndexOf(from) is >= 0 and var voter)
                {
                    votes = votes.With(voter);
                }
            }

            if (quorums.IsPhase1Quorum(votes))
            {
                return candidate.State;
            }
        }

        return null;
    }

    private static ulong RevisionIn(byte[]? state)
    {
        if (state is null or [])
        {
            return 0;
        }

        // The create revision comes first.
        var reader = new WireReader(state);
        reader.VarUInt();
        return reader.VarUInt();
    }

    private static WireWriter BeginPage()
    {
        // A result begins with the store's revision, which is 0 without a total order.
        var page = new WireWriter();
        page.VarUInt(0);
        return page;
    }

    private static void AddKey(WireWriter page, ObjectKey key, byte[]? state)
    {
        if (state is not [])
        {
            page.Bool(true);
            page.Bytes(key.Span);
            page.Bool(state is not null);
            page.Raw(state);
        }
    }

    private static WireWriter EndPage(WireWriter page, ObjectKey? next)
    {
        page.Bool(false);
        page.Bool(next is not null);
        if (next is { } key)
        {
            page.Bytes(key.Span);
        }

        return page;
    }
}
