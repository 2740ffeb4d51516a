using System.Text;
using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Stamps;

/// <summary>
/// Wraps a journal store so that replicas can detect a journal that was restored from a disk snapshot, or cloned, and
/// so has forgotten votes (DivergenceGuard.cs). It records the journal's own history (<see cref="JournalLineage"/>):
/// each run, which is one start of the replica, and the number of commits. It also records the last known state of each
/// peer's journal (<see cref="JournalPosition"/>). These records go to the disk with the commits of the roles, so they
/// cost no sync. They are in table 0, which protocols may not write:
/// <code>
/// "lineage"   lineage, address text,        written at each start; "commits" overrides its count of commits
///             [lease settings]              optional: the record may end after the address
/// "commits"   varint                        the number of commits, written with each one that counts
/// "peers"     { replica u32, position }*    the last known position of each peer's journal
/// "stopped"   text                          why the replica must not run on this journal
/// </code>
/// </summary>
internal sealed class TrackedJournal(IJournalStore store) : IJournalStore, IMeasuredStore
{
    private const byte KernelTable = 0;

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
    private bool _mustWritePeers;
    private bool _mustWriteLineage;

    public bool IsVolatile => store.IsVolatile;

    public DiskSpace? Space => (store as IMeasuredStore)?.Space;

    /// <summary>Why the replica must not run on this journal; null if it may.</summary>
    public string? StopReason { get; private set; }

    /// <summary>
    /// The address in the journal, if the replica has started at another one and its peers have yet to record that move
    /// (PendingMove.cs); otherwise null.
    /// </summary>
    public string? MovedFrom { get; private set; }

    /// <summary>
    /// The settings under which the replica grants read leases. <see cref="Start"/> loads those of the previous run.
    /// The caller then sets the current ones, and the run's first commit stores them.
    /// </summary>
    public LeaseSettings? Leases { get; set; }

    /// <summary>
    /// The history that is reported to peers. It counts only durable commits, and is valid once the commit that follows
    /// <see cref="Start"/> is durable.
    /// </summary>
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
    /// <param name="mayHaveMoved">Whether another address than the stored one sets <see cref="MovedFrom"/>.</param>
    /// <exception cref="JournalException">A record cannot be read.</exception>
    public void Start(ulong nonce, string address, bool mayHaveMoved)
    {
        var storedAddress = "";
        try
        {
            var reader = new WireReader(ReadRecord(s_lineageKey));
            if (!reader.End)
            {
                (_lineage, storedAddress) = (JournalLineage.Read(ref reader), reader.Text());
                Leases = reader.End ? null : LeaseSettings.Read(ref reader);
                _commits = new WireReader(ReadRecord(s_commitsKey)).VarInt();
            }

            for (reader = new WireReader(ReadRecord(s_peersKey)); !reader.End;)
            {
                _peers[reader.Replica()] = JournalPosition.Read(ref reader);
            }
        }
        catch (WireFormatException damage)
        {
            throw new JournalException($"the lineage of the journal cannot be read: {damage.Message}", damage);
        }

        StopReason = ReadRecord(s_stoppedKey) is { Length: > 0 } reason ? Encoding.UTF8.GetString(reason) : null;
        MovedFrom = mayHaveMoved && storedAddress.Length > 0 && storedAddress != address ? storedAddress : null;
        (_address, _durablePeers, _mustWriteLineage) = (address, new(_peers), true);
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
            (MovedFrom, _mustWriteLineage) = (null, true);
        }
    }

    /// <summary>Marks the journal as unusable. The next commit stores the reason.</summary>
    public void Stop(string reason)
    {
        lock (_gate)
        {
            (StopReason, _mustWriteLineage) = (reason, true);
        }
    }

    /// <summary>Makes the next commit reach the disk even if it is empty, without advancing the lineage.</summary>
    public void ForceNextSync()
    {
        lock (_gate)
        {
            _mustWritePeers = true;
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
                (_peers[peer], _mustWritePeers) = (position, true);
            }
        }
    }

    public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        var allWrites = new List<JournalWrite>(writes.Count + 2);
        allWrites.AddRange(writes);
        var (number, peers) = AddOwnRecords(allWrites);
        store.Commit(allWrites, fault =>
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
            if (_mustWriteLineage)
            {
                var writer = new WireWriter();
                _lineage.Write(writer);
                writer.Text(MovedFrom ?? _address);
                Leases?.Write(writer);
                writes.Add(JournalWrite.Put(KernelTable, s_lineageKey, writer.WrittenMemory));
                if (StopReason is { } reason)
                {
                    writes.Add(JournalWrite.Put(KernelTable, s_stoppedKey, Encoding.UTF8.GetBytes(reason)));
                }
            }

            // A commit that stores only the peers' positions does not count. Otherwise two idle replicas would advance
            // each other's positions forever.
            if (writes.Count > 0)
            {
                var writer = new WireWriter(16);
                writer.VarInt(++_commits);
                writes.Add(JournalWrite.Put(KernelTable, s_commitsKey, writer.WrittenMemory));
            }

            var peers = _mustWritePeers ? new Dictionary<ReplicaId, JournalPosition>(_peers) : null;
            if (peers is not null)
            {
                writes.Add(PeersRecord());
            }

            (_mustWriteLineage, _mustWritePeers) = (false, false);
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

        return JournalWrite.Put(KernelTable, s_peersKey, writer.WrittenMemory);
    }

    /// <summary>The value of a record; empty if there is no such record.</summary>
    private byte[] ReadRecord(byte[] key)
    {
        byte[] nextKey = [.. key, 0];
        return store.ReadRange(KernelTable, key, nextKey, waits: true).FirstOrDefault().Value ?? [];
    }
}
