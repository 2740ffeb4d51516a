using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Sends this replica's heartbeats. A heartbeat reports only durable instances, so it waits for the disk. While a slow
/// disk holds it back, the previous one is repeated, so that the peers do not take the replica for dead.
/// </summary>
internal sealed class Heartbeats(
    ReplicaContext context, EPaxosOptions options, InstanceTable table, Outbox outbox, Peers peers)
{
    private PeerHeartbeat _durable = new(context.Self, default, Frontier.Empty, Frontier.Empty, Frontier.Empty);
    private int _waiting;
    private long _ticks;

    public PeerHeartbeat Current() => new(context.Self, peers.Reported, table.Committed, table.Seen, table.Cut);

    public void Broadcast()
    {
        var heartbeat = Current();
        _waiting++;
        outbox.Then(() =>
        {
            _waiting--;
            _durable = heartbeat;
            SendDurable();
        });
    }

    public void OnTick()
    {
        // A hung disk has no allowance, so its replica falls silent and its instances are recovered.
        if (_waiting > 0 && context.DiskAllowance(options.ElectionTimeout) > TimeSpan.Zero)
        {
            SendDurable();
        }

        if (++_ticks % 2 == 0)
        {
            Broadcast();
        }
    }

    private void SendDurable() => context.Links.Broadcast(_durable with { Hears = peers.Reported });
}
