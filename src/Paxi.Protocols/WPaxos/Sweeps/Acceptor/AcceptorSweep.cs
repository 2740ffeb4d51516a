using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The acceptor's part in a sweep, the garbage collection of dead keys (SweepMessages.cs). It lists the keys that were
/// never written, and freezes keys, so that they get no more promises or votes until they are erased.
/// </summary>
internal sealed class AcceptorSweep(
    ReplicaContext context, AcceptorTable table, AcceptorStorage storage, GrantedLeases? leases)
{
    /// <summary>
    /// The minimum age, in queries, of a dead key with only promises. A younger one may be in phase 1.
    /// </summary>
    private const int MinAge = 4;

    /// <summary>The deferred chunks of other voters' tables, by token. Each voter has at most one.</summary>
    private readonly SortedDictionary<long, Adopt> _deferred = [];

    public FrozenKeys Frozen { get; } = new(context);

    public void Receive(ISweepMessage message)
    {
        switch (message)
        {
            case DeadKeysQuery query:
                OnQuery(query);
                break;
            case Freeze freeze:
                OnFreeze(freeze);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the acceptor");
        }
    }

    /// <summary>
    /// Defers a chunk that has votes for a frozen key. A voter that is absent from the sweep may have a vote after the
    /// key's last agreed slot, and the sweep would not erase a copy of that vote.
    /// </summary>
    public bool TryDefer(Adopt adopt)
    {
        var isFrozen = adopt.Objects.Any(holding => holding.Votes.Count > 0 && Frozen.Contains(holding.Object));
        if (isFrozen)
        {
            _deferred[adopt.Token] = adopt;
        }

        return isFrozen;
    }

    /// <summary>Adds the keys that have promises but no votes, which the learner does not know.</summary>
    private void OnQuery(DeadKeysQuery query)
    {
        table.Clock++;
        var keys = query.Select(table.Undecided)
            .Where(pair => table.Clock - pair.Value > MinAge && table.Find(pair.Key).Last == 0)
            .Select(static pair => new DeadKey(pair.Key, 0, ObjectRows.Bytes + pair.Key.Length))
            .Take(DeadKeysKnown.MaxKeys + 1).ToList();
        TellLearner(query with { Unwritten = new DeadKeysKnown(table.UndecidedRowBytes, keys) });
    }

    /// <summary>Freezes the candidates that have no vote after the driver's last slot.</summary>
    private void OnFreeze(Freeze freeze)
    {
        // The sweep erases only the votes that this acceptor has now. See rule 5 in JournalLogs.cs.
        storage.CutLog();
        freeze = freeze with
        {
            Candidates =
            [
                .. freeze.Candidates.Where(log => table.Find(log.Key).Last <= log.Last)
                    .Select(log => log with { Truncated = table.Find(log.Key).Truncated }),
            ],
            Tying = freeze.Candidates.Count == 0 ? [] : table.TyingVotes(),
            LeasesEndAt = freeze.Candidates.Count == 0 ? default : leases?.EndStreams(freeze.Absent) ?? default,
        };
        Frozen.Apply(freeze);
        TellLearner(freeze);
        foreach (var adopt in _deferred.Values)
        {
            context.Role(WPaxosRoles.Acceptor).Tell(adopt, ActorRefs.NoSender);
        }

        _deferred.Clear();
    }

    private void TellLearner(object message) => context.Role(WPaxosRoles.Learner).Tell(message, ActorRefs.NoSender);
}
