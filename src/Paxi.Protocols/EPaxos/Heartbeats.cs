using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Sends this replica's heartbeats. A heartbeat reports only durable instances, so it waits for the disk. While a slow
/// disk holds it back, the previous one is repeated, so that the peers do not take the replica for dead.
/// </summary>
internal sealed class Heartbeats(
    ReplicaContext context, EPaxosOptions options, InstanceTable table, Outbox outbox, Peers peers)
{
    private PeerHeartbeat _lastDurable = new(context.Self, default, Frontier.Empty, Frontier.Empty, Frontier.Empty);
    private int _awaitingDisk;
    private long _ticks;

    public PeerHeartbeat Current() => new(context.Self, peers.Reported, table.Committed, table.Seen, table.Cut);

    public void Broadcast()
    {
        var heartbeat = Current();
        _awaitingDisk++;
        outbox.Then(() =>
        {
            _awaitingDisk--;
            _lastDurable = heartbeat;
            SendDurable();
        });
    }

    public void OnTick()
    {
        // A hung disk has no allowance, so its replica falls silent and its instances are recovered.
        if (_awaitingDisk > 0 && context.DiskAllowance(options.ElectionTimeout) > TimeSpan.Zero)
        {
            SendDurable();
        }

        // There are four ticks in an election timeout, so this sends two heartbeats in each.
        if (++_ticks % 2 == 0)
        {
            Broadcast();
        }
    }

    private void SendDurable() => context.Links.Broadcast(_lastDurable with { Hears = peers.Reported });
}
