namespace Paxi.Actors.Security;

/// <summary>
/// Records which peers have users, and decides whether a replica with users works with one that has none. It does so
/// only while a rolling restart may still be enabling access control. Peers are named by address. Thread-safe.
/// </summary>
internal sealed class ReplicaAdmission
{
    private const int MaxPeers = 4096;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Peer> _peers = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _completed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Func<string[]>? _otherVoters;

    /// <summary>Raised on the thread pool when the answers of <see cref="AllowsOpen"/> may have changed.</summary>
    public event Action? Changed;

    /// <summary>Completes once all other voters have had users. No replica without users is allowed again.</summary>
    public Task Completed => _completed.Task;

    /// <summary>Restores <see cref="Completed"/> from an earlier run.</summary>
    public void Complete() => Change(() => _completed.TrySetResult());

    /// <param name="otherVoters">Returns their current addresses, with an empty one for each that is unknown.</param>
    public void SetVoters(Func<string[]> otherVoters) => Change(() => _otherVoters = otherVoters);

    /// <param name="uid">The UID of the peer's actor system. It cannot gain or lose access control.</param>
    public void Record(string address, ulong uid, bool hasUsers) => Change(() =>
    {
        if (_peers.Count >= MaxPeers)
        {
            _peers.Clear();
        }

        var before = Find(address);
        _peers[address] = new Peer(uid, hasUsers,
            WasOpen: !hasUsers || before is { WasOpen: true }, HadUsers: hasUsers || before is { HadUsers: true });
    });

    public Peer? Find(string address)
    {
        lock (_lock)
        {
            return _peers.GetValueOrDefault(address);
        }
    }

    /// <summary>Whether the replica at this address may take part without showing that it has users.</summary>
    public bool AllowsOpen(string address)
    {
        lock (_lock)
        {
            var voters = _otherVoters?.Invoke() ?? [];
            var seen = voters.Select(Find).OfType<Peer>().ToArray();

            // A voter that has been down since the upgrade must not leave the cluster open to new replicas.
            return !IsComplete() && Find(address) is not { HadUsers: true }
                && (voters.Contains(address) || seen.Length == 0 || seen.Any(static voter => !voter.HadUsers));
        }
    }

    private bool IsComplete()
    {
        if (_otherVoters?.Invoke().All(voter => Find(voter) is { HasUsers: true }) == true)
        {
            _completed.TrySetResult();
        }

        return Completed.IsCompleted;
    }

    private void Change(Action change)
    {
        lock (_lock)
        {
            change();
            IsComplete();
        }

        // The caller may hold the lock of one connection, and the handler takes that of each.
        ThreadPool.QueueUserWorkItem(_ => Changed?.Invoke());
    }

    /// <summary>The last process at an address.</summary>
    /// <param name="WasOpen">Whether this process or an earlier one there had no users.</param>
    /// <param name="HadUsers">Whether this process or an earlier one there had users.</param>
    public sealed record Peer(ulong Uid, bool HasUsers, bool WasOpen, bool HadUsers);
}
