using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <summary>The counters of the leader role, across all its ballots.</summary>
internal sealed class LeaderCounters(ReplicaId self)
{
    private readonly KeyValuePair<string, object?> _tag = new("replica", self.ToString());

    public RoleCounter Refused { get; } = new(PaxosMetrics.Refused, self);

    public RoleCounter RefusedCommands { get; } = new(PaxosMetrics.RefusedCommands, self);

    public RoleCounter Elections { get; } = new(PaxosMetrics.Elections, self);

    public RoleCounter Resent { get; } = new(PaxosMetrics.Resent, self);

    public long Reads { get; set; }

    public long Slots { get; private set; }

    public long Commands { get; private set; }

    public void AddSlot(int commands)
    {
        Slots++;
        Commands += commands;
        PaxosMetrics.BatchCommands.Record(commands, _tag);
    }
}
