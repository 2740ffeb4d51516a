using Akka.Actor;
using Akka.Actor.Setup;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Divides the file descriptors of a process. The runtime, the journals and the connections between replicas have a
/// reserve, and the clients of all ports and replicas share the rest. Thread-safe.
/// </summary>
internal sealed class ConnectionBudget : Setup
{
    /// <summary>The runtime keeps each loaded assembly open, and needs a few descriptors to start a thread.</summary>
    private const int RuntimeReserve = 512;

    /// <summary>The descriptors for the journal, the listeners, and two connections to each of 64 voters.</summary>
    private const int ReplicaReserve = 256;

    /// <summary>A small cluster uses only part of the reserve, so it still serves under a lower limit.</summary>
    private const int MinClients = 64;

    private const int MinHandshakes = 16;

    private readonly Lock _lock = new();
    private int _used;

    /// <param name="openFiles">The limit of the process.</param>
    /// <param name="replicas">The number of replicas in the process.</param>
    public ConnectionBudget(int openFiles, int replicas)
    {
        var free = openFiles - RuntimeReserve - (replicas * ReplicaReserve);
        MaxHandshakes = Math.Clamp(free / 8 / replicas, MinHandshakes, InboundAuthenticator.MaxUnauthenticated);
        MaxClients = Math.Max(MinClients, free - (replicas * MaxHandshakes));
        OpenFiles = openFiles;
    }

    public static ConnectionBudget Unlimited => new(int.MaxValue, replicas: 1);

    public int OpenFiles { get; }

    public int MaxClients { get; }

    /// <summary>One port gets at most three quarters, so that a leak there leaves the other ports usable.</summary>
    public int MaxClientsOfPort => MaxClients - (MaxClients / 4);

    /// <summary>The heap of each replica in the process.</summary>
    public HeapScale Heap { get; init; } = HeapScale.Unlimited;

    /// <summary>
    /// The limit of unfinished handshakes at each Akka.Remote port. They do not count as clients, because only the
    /// handshake shows whether a connection comes from a replica.
    /// </summary>
    public int MaxHandshakes { get; }

    /// <summary>An application's own actor system has no budget, because Paxi does not know its other needs.</summary>
    public static ConnectionBudget Of(ActorSystem system) =>
        system.Settings.Setup.Get<ConnectionBudget>().GetOrElse(Unlimited);

    public Port NewPort() => new(this, MaxClientsOfPort);

    /// <summary>Creates a port that the heap limits too.</summary>
    public Port NewPortWithinHeap() => new(this, Math.Min(MaxClientsOfPort, Heap.AffordableConnections));

    /// <summary>Returns null in an application's own actor system, whose frames may not be Paxi's.</summary>
    public FrameBudget? NewFrameBudget(int fullBytes) => Heap == HeapScale.Unlimited ? null : new(Heap.Of(fullBytes));

    /// <summary>The client connections of one port.</summary>
    public sealed class Port(ConnectionBudget budget, int maxClients)
    {
        private int _used;

        public string Refusal => maxClients < budget.MaxClientsOfPort && _used >= maxClients
            ? budget.Heap.ConnectionRefusal
            : FormattableString.Invariant(
                $"too many client connections for the limit of {budget.OpenFiles} open files; ")
                + "close unused connections, or raise the replica's limit (ulimit -n)";

        /// <returns>Null if there is no room. Disposing of the result more than once is harmless.</returns>
        public IDisposable? TryTake(int sockets = 1) => TryAdd(sockets) ? new Slot(this, sockets) : null;

        private bool TryAdd(int sockets)
        {
            lock (budget._lock)
            {
                if (_used + sockets > maxClients || budget._used + sockets > budget.MaxClients)
                {
                    return false;
                }

                _used += sockets;
                budget._used += sockets;
                return true;
            }
        }

        private sealed class Slot(Port port, int sockets) : IDisposable
        {
            private int _sockets = sockets;

            public void Dispose() => port.TryAdd(-Interlocked.Exchange(ref _sockets, 0));
        }
    }
}
