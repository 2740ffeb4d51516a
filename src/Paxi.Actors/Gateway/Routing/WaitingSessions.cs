using System.Runtime.InteropServices;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Gateway;

/// <summary>
/// The sessions of this gateway's clients that wait for a leader or an owner, so that they can be told when it is lost.
/// It counts commands instead of listing them, which is cheap but not exact. A wrong count costs a client one needless
/// retry, or leaves it to find the loss itself.
/// </summary>
internal sealed class WaitingSessions(QuorumSystem quorums)
{
    private const int MaxSessions = 65_536;

    private readonly Dictionary<ulong, (long Commands, VoteSet Proposers)> _sessions = [];

    public bool Contains(ulong session) => _sessions.ContainsKey(session);

    public void Add(ulong session, int commands, ReplicaId proposer)
    {
        if (_sessions.Count >= MaxSessions)
        {
            _sessions.Clear();
        }

        ref var entry = ref CollectionsMarshal.GetValueRefOrAddDefault(_sessions, session, out _);
        entry = (entry.Commands + commands, With(entry.Proposers, proposer));
    }

    /// <summary>Notes that commands which are already counted have gone to another proposer.</summary>
    public void OnPassedOn(Batch batch, ReplicaId proposer)
    {
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            if (_sessions.ContainsKey(reader.Session))
            {
                Add(reader.Session, commands: 0, proposer);
            }
        }
    }

    public void Remove(ulong session, int commands)
    {
        if (_sessions.Remove(session, out var entry) && entry.Commands > commands)
        {
            _sessions.Add(session, (entry.Commands - commands, entry.Proposers));
        }
    }

    /// <summary>Returns the sessions that wait for a replica. Afterwards they wait only for the others.</summary>
    public List<ulong> Take(ReplicaId proposer)
    {
        var lost = With(VoteSet.Empty, proposer);
        var sessions = _sessions.Where(pair => !pair.Value.Proposers.Intersect(lost).IsEmpty)
            .Select(static pair => pair.Key).ToList();
        foreach (var session in sessions)
        {
            if (_sessions.Remove(session, out var entry) && entry.Proposers != lost)
            {
                _sessions.Add(session, (entry.Commands, entry.Proposers.Except(lost)));
            }
        }

        return sessions;
    }

    private VoteSet With(VoteSet set, ReplicaId replica)
    {
        var index = quorums.IndexOf(replica);
        return index < 0 ? set : set.With(index);
    }
}
