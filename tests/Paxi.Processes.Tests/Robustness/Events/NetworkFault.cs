namespace Paxi.Processes.Tests.Robustness;

/// <summary>The router drops packets. Without a router, the replicas are told to drop messages instead.</summary>
/// <param name="state">The state of the replicas <paramref name="ids"/> until the event ends.</param>
internal abstract class NetworkFault(string description, NodeState state, params string[] ids)
    : ClusterEvent(description), IDisposable
{
    /// <summary>Longer than a replica keeps a connection on which nothing is acknowledged.</summary>
    public static readonly TimeSpan ConnectionTimeout = TimeSpan.FromSeconds(6);

    private Timer? _renewal;
    private Task _connectionsClosed = Task.CompletedTask;

    protected string[] Ids => ids;

    /// <inheritdoc cref="LinkFilter"/>
    public abstract bool Drops(string from, string to);

    public override Task BeginAsync(Round round)
    {
        Array.ForEach(ids, id => round.Cluster[id].State = state);
        _connectionsClosed = Task.Delay(ConnectionTimeout);
        if (round.Sandbox.Network.Router is { } router)
        {
            router.Cut(Drops);
        }
        else
        {
            // A replica forgets an injected fault when it restarts, so the fault is short and is renewed.
            _renewal = new Timer(_ => Inject(round.Cluster), null, TimeSpan.Zero, TimeSpan.FromSeconds(1));
        }

        return Task.CompletedTask;
    }

    /// <summary>The checks could otherwise pass before any replica has reacted to the fault.</summary>
    public override Task ContinueAsync(Round round) => _connectionsClosed;

    public override Task EndAsync(Round round)
    {
        Array.ForEach(ids, id => round.Cluster[id].State = NodeState.Intact);
        round.Sandbox.Network.Router?.Heal(Drops);
        Dispose();
        return Task.CompletedTask;
    }

    public void Dispose() => _renewal?.Dispose();

    /// <summary>The request that injects the fault at a replica, or null if it has no part in it.</summary>
    protected abstract string? Injection(Replica replica);

    private void Inject(ClusterUnderTest cluster)
    {
        foreach (var replica in cluster.All.Where(replica => replica.IsRunning))
        {
            if (Injection(replica) is { } request)
            {
                _ = replica.DescribeAsync($"{request}&t=4");
            }
        }
    }
}
