using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace Paxi.Actors.Stamps;

/// <summary>
/// The running hash of one log. Its learner updates it, and <c>DivergenceGuard</c> compares it with the peers' hashes
/// to detect replicas that have executed different entries. Thread-safe.
/// </summary>
internal sealed class HashedLog(string name)
{
    private volatile ReplicaId[] _voters = [];
    private volatile bool _isCompared;

    /// <summary>Empty where the protocol has one log.</summary>
    public string Name => name;

    public RunningHash Hash { get; } = new();

    /// <summary>Whether the hash is compared with those of the peers.</summary>
    public bool IsCompared
    {
        get => _isCompared;
        set => _isCompared = value;
    }

    public ReplicaId[] Voters
    {
        get => _voters;
        set => _voters = value;
    }

    /// <summary>
    /// The hash of the snapshot that each peer is being sent. The next <see cref="EnvelopeStamp"/> to that peer carries
    /// it.
    /// </summary>
    public ConcurrentDictionary<ReplicaId, LogHash> SnapshotsToSend { get; } = new();

    /// <summary>The hash of the snapshot that each peer has sent last.</summary>
    public ConcurrentDictionary<ReplicaId, LogHash> SnapshotsReceived { get; } = new();

    /// <summary>Null if the peer has sent no hash with its snapshot of that slot.</summary>
    public LogHash? HashOfSnapshot(ReplicaId peer, long slot) =>
        SnapshotsReceived.TryGetValue(peer, out var hash) && hash.Slot == slot ? hash : null;
}

/// <summary>The ordered logs of a replica. They outlive the roles. Thread-safe.</summary>
internal sealed class HashedLogs
{
    private readonly Lock _gate = new();
    private readonly HashSet<string> _openedNames = new(StringComparer.Ordinal);
    private readonly HashSet<string> _ambiguousNames = new(StringComparer.Ordinal);
    private ImmutableArray<HashedLog> _all = [];

    /// <summary>The logs whose hashes are compared.</summary>
    public ImmutableArray<HashedLog> All => _all;

    /// <summary>The earlier roles have stopped, so each name may be opened again.</summary>
    public void RolesStart()
    {
        lock (_gate)
        {
            _openedNames.Clear();
        }
    }

    /// <summary>
    /// The log of that name, which is added if it is new. A name that two learners use at once does not identify a
    /// log, and is not compared from then on.
    /// </summary>
    public HashedLog Open(string name, IEnumerable<ReplicaId> voters)
    {
        lock (_gate)
        {
            var log = _all.FirstOrDefault(log => log.Name == name);
            if (!_openedNames.Add(name) && log is not null)
            {
                _ambiguousNames.Add(name);
                (_all, log.IsCompared) = (_all.Remove(log), false);
            }

            if (_ambiguousNames.Contains(name))
            {
                return new HashedLog(name);
            }

            if (log is null)
            {
                _all = _all.Add(log = new HashedLog(name) { IsCompared = true });
            }

            log.Voters = [.. voters];
            return log;
        }
    }
}
