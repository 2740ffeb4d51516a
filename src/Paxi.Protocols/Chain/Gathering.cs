using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Chain;

/// <summary>
/// Collects the undecided log entries of all servers for a new head, when no server is known to have every decided
/// update. At least one of the servers took part in each decision, and none accepts messages of earlier epochs any
/// more. This is therefore phase 1 of Paxos with all servers as the quorum: in each slot, only the entry with the
/// highest ballot may be decided.
/// </summary>
/// <param name="others">The other servers, in the order of the chain.</param>
internal sealed class Gathering(ReplicaContext context, ImmutableArray<ReplicaId> others)
{
    /// <summary>The first slot that each server has yet to report. A server that has finished is removed.</summary>
    private readonly Dictionary<ReplicaId, long> _next = others.ToDictionary(static server => server, static _ => 1L);

    /// <summary>The reported entry with the highest ballot, by slot. Servers report only undecided slots.</summary>
    public Dictionary<long, LogEntry> Highest { get; } = [];

    public bool IsComplete => _next.Count == 0;

    public void AskRemaining()
    {
        foreach (var server in others.Where(_next.ContainsKey))
        {
            context.Links.Send(server, new Gather(context.Self, _next[server]));
        }
    }

    /// <summary>Whether this answers the latest question to its sender.</summary>
    public bool IsExpected(Gathered answer) => _next.TryGetValue(answer.From, out var slot) && slot == answer.Slot;

    /// <summary>Records an expected answer, and asks for the next entries. An empty answer is the last one.</summary>
    public void Add(Gathered answer)
    {
        foreach (var entry in answer.Entries)
        {
            if (!Highest.TryGetValue(entry.Slot, out var known) || entry.Ballot > known.Ballot)
            {
                Highest[entry.Slot] = entry;
            }
        }

        if (answer.Entries is [.., var last])
        {
            _next[answer.From] = last.Slot + 1;
            context.Links.Send(answer.From, new Gather(context.Self, last.Slot + 1));
        }
        else
        {
            _next.Remove(answer.From);
        }
    }
}
