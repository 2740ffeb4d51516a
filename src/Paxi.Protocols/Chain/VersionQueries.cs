using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Chain;

/// <summary>
/// Holds CRAQ's reads of dirty objects, which have an update that may be undecided (section 2.3). The reads wait while
/// a version query asks the tail for its last decided slot. They never wait for an update, because this server has
/// everything that the tail has.
/// </summary>
/// <param name="lastRound">Version queries are numbered from the next number on.</param>
internal sealed class VersionQueries(ReplicaContext context, ChainOptions options, ReplicaId tail, long lastRound)
{
    /// <summary>The reads that will share the next version query.</summary>
    private readonly List<Batch> _queued = [];

    /// <summary>The unanswered version queries, by round.</summary>
    private readonly SortedDictionary<long, (Batch[] Reads, TimeSpan SentAt)> _open = [];

    /// <summary>The number of commands in <see cref="_queued"/> and <see cref="_open"/> together.</summary>
    private int _commands;
    private long _lastRound = lastRound;

    /// <summary>The objects with an update that is not known to be decided.</summary>
    public DirtyKeys Dirty { get; } = new(context.OwnStateMachine);

    public long SentCount { get; private set; }

    /// <returns>False if too many reads wait already.</returns>
    public bool TryQueue(Batch reads)
    {
        if (_commands > 0 && _commands + reads.Count > options.MaxWaiting)
        {
            return false;
        }

        _commands += reads.Count;
        _queued.Add(reads);
        return true;
    }

    public void SendQueued(TimeSpan now)
    {
        if (_queued.Count > 0)
        {
            SentCount++;
            _open.Add(++_lastRound, ([.. _queued], now));
            _queued.Clear();
            context.Links.Send(tail, new DecidedQuery(context.Self, _lastRound));
        }
    }

    /// <summary>Removes and returns the reads that waited for this round.</summary>
    public Batch[] TakeAnswered(long round)
    {
        if (!_open.Remove(round, out var query))
        {
            return [];
        }

        foreach (var reads in query.Reads)
        {
            _commands -= reads.Count;
        }

        return query.Reads;
    }

    /// <summary>Repeats the unanswered queries. Reads that have timed out are dropped; their clients retry.</summary>
    public void Retransmit(TimeSpan now)
    {
        foreach (var (round, query) in _open.ToArray())
        {
            if (now - query.SentAt > options.ReadTimeout)
            {
                _open.Remove(round);
                _commands -= query.Reads.Sum(static reads => reads.Count);
            }
            else
            {
                context.Links.Send(tail, new DecidedQuery(context.Self, round));
            }
        }
    }
}
