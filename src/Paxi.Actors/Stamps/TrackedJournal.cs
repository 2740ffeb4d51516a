using System.Text;
using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Stamps;

/// <summary>
/// A journal that records its own <see cref="JournalLineage"/>, and the last position of each peer's journal. These
/// records go to the disk with the commits of the roles, so they cost no sync. They are in the kernel's table:
/// <code>
/// "lineage"   lineage, address text,        written at each start; its count of commits is that of "commits"
///             [lease settings]              a stored record may end before these
/// "commits"   varint                        written with each commit
/// "peers"     { replica u32, position }*
/// "stopped"   text                          why the replica must not run on this journal
/// </code>
/// </summary>
internal sealed class TrackedJournal(IJournalStore store) : IJournalStore, IMeasuredStore
{
    private const byte Table = 0;

    private static readonly byte[] s_lineageKey = "lineage"u8.ToArray();
    private static readonly byte[] s_commitsKey = "commits"u8.ToArray();
    private static readonly byte[] s_peersKey = "peers"u8.ToArray();
    private static readonly byte[] s_stoppedKey = "stopped"u8.ToArray();

    private readonly Lock _gate = new();
    private readonly SortedDictionary<ReplicaId, JournalPosition> _peers = [];
    private Dictionary<ReplicaId, JournalPosition> _durablePeers = [];
    private JournalLineage _lineage = JournalLineage.Empty;
    private string _address = "";
    private long _commits;
    private long _durableCommits;
    private bool _havePeersChanged;
    private bool _hasLineageChanged;

    public bool IsVolatile => store.IsVolatile;

    public DiskSpace? Space => (store as IMeasuredStore)?.Space;

    /// <summary>Why the replica must not run on this journal; null if it may.</summary>
    public string? StopReason { get; private set; }

    /// <summary>The replica's previous address, while a move is not complete; otherwise null.</summary>
    public string? MovedFrom { get; private set; }

    /// <summary>The previous run's lease settings, until replaced. A run's first commit stores them.</summary>
    public LeaseSettings? Leases { get; set; }

    /// <summary>Valid once the commit that follows <see cref="Start"/> is durable.</summary>
    public JournalLineage Lineage
    {
        get
        {
            lock (_gate)
            {
                return _lineage with { Commits = _durableCommits };
            }
        }
    }

    /// <summary>Reads the records and begins a run, which the next commit stores.</summary>
    /// <param name="mayHaveMoved">Whether a change of the address counts as a move.</param>
    /// <exception cref="JournalException">A record cannot be read.</exception>
    public void Start(ulong nonce, string address, bool mayHaveMoved)
    {
        var before = "";
        try
        {
            var reader = new WireReader(Find(s_lineageKey));
            if (!reader.End)
            {
                (_lineage, before) = (JournalLineage.Read(ref reader), reader.Text());
                Leases = reader.End ? null : LeaseSettings.Read(ref reader);
                _commits = new WireReader(Find(s_commitsKey)).VarInt();
            }

            for (reader = new WireReader(Find(s_peersKey)); !reader.End;)
            {
                _peers[reader.Replica()] = JournalPosition.Read(ref reader);
            }
        }
        catch (WireFormatException damage)
        {
            throw new JournalException($"the lineage of the journal cannot be read: {damage.Message}", damage);
        }

        StopReason = Find(s_stoppedKey) is { Length: > 0 } reason ? Encoding.UTF8.GetString(reason) : null;
        MovedFrom = mayHaveMoved && before.Length > 0 && before != address ? before : null;
        (_address, _durablePeers, _hasLineageChanged) = (address, new(_peers), true);
        _lineage = (_lineage with { Commits = _commits }).Start(nonce);
    }

    /// <summary>Sets the journal's ID, once that is durable.</summary>
    public void Identify(ulong journal)
    {
        lock (_gate)
        {
            _lineage = _lineage with { Journal = journal };
        }
    }

    public void CompleteMove()
    {
        lock (_gate)
        {
            (MovedFrom, _hasLineageChanged) = (null, true);
        }
    }

    /// <summary>Marks the journal as unusable. The next commit stores the reason.</summary>
    public void Stop(string reason)
    {
        lock (_gate)
        {
            (StopReason, _hasLineageChanged) = (reason, true);
        }
    }

    /// <summary>Makes the next commit reach the disk even if it is empty, without advancing the lineage.</summary>
    public void ForceNextSync()
    {
        lock (_gate)
        {
            _havePeersChanged = true;
        }
    }

    /// <summary>The last known position of the peer's journal.</summary>
    public JournalPosition? PositionOf(ReplicaId peer)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(peer, out var position) ? position : null;
        }
    }

    /// <summary>Whether the last known run of the peer's journal is on this disk.</summary>
    public bool HasStoredRunOf(ReplicaId peer)
    {
        lock (_gate)
        {
            return _durablePeers.TryGetValue(peer, out var stored) && stored.IsSameRun(_peers[peer]);
        }
    }

    /// <summary>Remembers the position, unless a later one of the same run is known.</summary>
    public void Note(ReplicaId peer, JournalPosition position)
    {
        lock (_gate)
        {
            if (!_peers.TryGetValue(peer, out var known) || !known.IsSameRun(position)
                || known.Commits < position.Commits)
            {
                (_peers[peer], _havePeersChanged) = (position, true);
            }
        }
    }

    public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        var all = new List<JournalWrite>(writes.Count + 2);
        all.AddRange(writes);
        var (number, peers) = AddOwnRecords(all);
        store.Commit(all, fault =>
        {
            if (fault is null)
            {
                lock (_gate)
                {
                    (_durableCommits, _durablePeers) = (number, peers ?? _durablePeers);
                }
            }

            done(fault);
        });
    }

    public IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default) =>
        store.Read(table, from);

    /// <summary>The store stays open: it belongs to the host.</summary>
    public void Dispose()
    {
    }

    /// <returns>The number of the commit, and the positions that it stores, if any.</returns>
    private (long Number, Dictionary<ReplicaId, JournalPosition>? Peers) AddOwnRecords(List<JournalWrite> writes)
    {
        lock (_gate)
        {
            if (_hasLineageChanged)
            {
                var writer = new WireWriter();
                _lineage.Write(writer);
                writer.Text(MovedFrom ?? _address);
                Leases?.Write(writer);
                writes.Add(JournalWrite.Put(Table, s_lineageKey, writer.WrittenMemory));
                if (StopReason is { } reason)
                {
                    writes.Add(JournalWrite.Put(Table, s_stoppedKey, Encoding.UTF8.GetBytes(reason)));
                }
            }

            // Positions alone do not count as a commit, or two idle replicas would keep changing each other's.
            if (writes.Count > 0)
            {
                var writer = new WireWriter(16);
                writer.VarInt(++_commits);
                writes.Add(JournalWrite.Put(Table, s_commitsKey, writer.WrittenMemory));
            }

            var peers = _havePeersChanged ? new Dictionary<ReplicaId, JournalPosition>(_peers) : null;
            if (peers is not null)
            {
                writes.Add(PeersRecord());
            }

            (_hasLineageChanged, _havePeersChanged) = (false, false);
            return (_commits, peers);
        }
    }

    private JournalWrite PeersRecord()
    {
        var writer = new WireWriter();
        foreach (var (peer, position) in _peers)
        {
            writer.Replica(peer);
            position.Write(writer);
        }

        return JournalWrite.Put(Table, s_peersKey, writer.WrittenMemory);
    }

    /// <summary>Empty if there is no such record.</summary>
    private byte[] Find(byte[] key)
    {
        byte[] next = [.. key, 0];
        return store.ReadRange(Table, key, next, waits: true).FirstOrDefault().Value ?? [];
    }
}
