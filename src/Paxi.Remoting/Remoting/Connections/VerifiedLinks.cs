using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Keeps a client's requests from another cluster where no <see cref="ClusterGate"/> can, because one end of the
/// connection uses Akka's own transport. It asks the process at the address for its cluster ID, and then sends to that
/// process's links actor by its UID. Akka delivers such a message to no other actor, so a process that takes over the
/// address gets none until it has been asked too. Thread-safe.
/// </summary>
internal sealed class VerifiedLinks(ExtendedActorSystem system, Address address, ExpectedCluster expected)
{
    private const int MaxHeldRequests = 1024;
    private const int MaxHeldBytes = 16 << 20;

    /// <summary>The time between two lookups while requests are sent, in case a restart went unnoticed.</summary>
    private const long VerifiedMilliseconds = 2000;

    /// <summary>The time after which a lookup may be lost, so that the next request starts another.</summary>
    private const long UnverifiedMilliseconds = 250;

    private readonly Lock _gate = new();

    /// <summary>The requests that wait for a lookup. The end of any lookup sends or discards them.</summary>
    private readonly List<(ClientRequests Requests, IActorRef From)> _held = [];
    private int _heldBytes;
    private int _runningLookups;
    private long _lookUpAt;
    private DescribedReplica? _replica;
    private volatile string? _mismatch;

    /// <summary>Whether the connection to the address is known to lack the check of the cluster ID.</summary>
    public bool IsNeeded { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The error if the last process that answered is in another cluster; otherwise null.</summary>
    public string? Mismatch => _mismatch;

    private IActorRef? AcceptedLinks =>
        _replica is { } replica && expected.Accepts(replica.Info) ? replica.Links : null;

    public static void Tell(IActorRef links, ClientRequests requests, IActorRef from)
    {
        if (requests.Traces is { } traces)
        {
            links.Tell(traces, from);
        }

        links.Tell(requests, from);
    }

    public void Send(ClientRequests requests, IActorRef from)
    {
        lock (_gate)
        {
            var (links, now) = (AcceptedLinks, Environment.TickCount64);
            if (links is null)
            {
                Hold(requests, from);
            }
            else
            {
                Tell(links, requests, from);
            }

            var needsLookup = now >= _lookUpAt || (links is null && _runningLookups == 0);
            if (!needsLookup)
            {
                return;
            }

            _lookUpAt = now + (links is null ? UnverifiedMilliseconds : VerifiedMilliseconds);
            _runningLookups++;
        }

        _ = LookUpAsync();
    }

    /// <summary>
    /// Takes a message that Akka is about to write to a peer without a cluster ID in its handshake, if it was sent
    /// before that was known. A request is sent again with <see cref="Send"/>. An envelope without a sender is dropped,
    /// because a replica of another cluster would take it for its own peer's.
    /// </summary>
    /// <returns>False if the message may be written.</returns>
    public bool Intercepts(AkkaMessage message)
    {
        switch (message.Payload)
        {
            case { Serializer: PaxiSerializer.FixedIdentifier, Manifest: PaxiSerializer.RequestsManifest } payload
                when !message.Recipient.Contains('#', StringComparison.Ordinal):
                IsNeeded = true;
                var bytes = payload.Bytes.ToArray();
                var sender = $"{system.Provider.DefaultAddress}{AkkaMessage.PathOf(message.Sender)}";
                Send(
                    (ClientRequests)system.Serialization.Deserialize(bytes, payload.Serializer, payload.Manifest),
                    system.Provider.ResolveActorRef(sender));
                return true;
            case { Serializer: PaxiSerializer.FixedIdentifier, Manifest: PaxiSerializer.EnvelopeManifest }
                when message.Sender.Length == 0:
                IsNeeded = true;
                return true;
            default:
                return false;
        }
    }

    /// <summary>The process may have restarted, so the next request waits for a lookup and is not lost.</summary>
    public void OnDisconnected()
    {
        lock (_gate)
        {
            _replica = null;
            _lookUpAt = 0;
        }
    }

    /// <summary>A request that does not fit is lost, and its client sends it again.</summary>
    private void Hold(ClientRequests requests, IActorRef from)
    {
        var bytes = requests.Block.Payload.Length;
        if (_held.Count < MaxHeldRequests && _heldBytes + bytes <= MaxHeldBytes)
        {
            _held.Add((requests, from));
            _heldBytes += bytes;
        }
    }

    private async Task LookUpAsync()
    {
        var replica = await ReplicaLookup.FindAsync(system, address, default).ConfigureAwait(false);
        if (replica is not null)
        {
            Report(await expected.CompareAsync(address, replica.Info).ConfigureAwait(false));
        }

        lock (_gate)
        {
            _runningLookups--;
            _replica = replica ?? _replica;
            var held = _held.ToList();
            _held.Clear();
            _heldBytes = 0;
            if (AcceptedLinks is { } links)
            {
                held.ForEach(one => Tell(links, one.Requests, one.From));
            }
        }
    }

    private void Report(string? mismatch)
    {
        if (Interlocked.Exchange(ref _mismatch, mismatch) != mismatch && mismatch is not null)
        {
            Logging.GetLogger(system, this).Warning("{0}", mismatch);
        }
    }
}
