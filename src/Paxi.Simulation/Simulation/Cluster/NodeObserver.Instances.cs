using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <content>Passes the steps of instances (as in EPaxos) and of multi-version registers to the checks.</content>
internal sealed partial class NodeObserver
{
    public void Holds(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers((ulong)Moment.Vote, replica.Packed, (ulong)siblings.Count, []);
            cluster.Checks.Holds(replica, register, siblings);
            cluster.Coverage["registers handed off"] += siblings.Count == 0 ? 1 : 0;
            cluster.Coverage.Votes++;
            cluster.Report(Moment.Vote, replica);
        }
    }

    public void Spreads(ReplicaId replica, Spread spread)
    {
        if (!system.IsDead)
        {
            cluster.Checks.Spreads(replica, spread);
        }
    }

    public void Writes(
        ReplicaId replica, string register, RegisterVersion version, string? context, ReadOnlyMemory<byte> command)
    {
        if (!system.IsDead)
        {
            cluster.Checks.Writes(replica, register, version, context, command);
            cluster.Coverage["writes with a context"] += context is null ? 0 : 1;
        }
    }

    public void Shows(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings, string context)
    {
        if (!system.IsDead)
        {
            cluster.Checks.Shows(replica, register, siblings, context);
            cluster.Coverage["reads of several siblings"] += siblings.Count > 1 ? 1 : 0;
        }
    }

    public void Accepted(ReplicaId replica, Instance instance, Ballot ballot, Batch batch,
        IReadOnlyCollection<InstanceRange> dependencies)
    {
        if (!system.IsDead)
        {
            Record(Moment.Vote, replica, instance);
            cluster.Checks.Accepted(replica, instance, ballot, batch, new InstanceSet(dependencies));
            cluster.Coverage.Votes++;
            cluster.Report(Moment.Vote, replica);
        }
    }

    public void Committed(
        ReplicaId replica, Instance instance, Batch batch, IReadOnlyCollection<InstanceRange> dependencies)
    {
        if (!system.IsDead)
        {
            Record(Moment.Decide, replica, instance);
            cluster.Checks.Committed(replica, instance, batch, new InstanceSet(dependencies));
            cluster.Coverage.Decisions++;
            cluster.Report(Moment.Decide, replica);
        }
    }

    public void Executed(ReplicaId replica, Instance instance, Batch batch)
    {
        if (system.IsDead)
        {
            return;
        }

        Record(Moment.Execute, replica, instance);
        var effects = cluster.Ledger.Executed(replica, instance);
        var owner = instance.Owner.ToString();
        cluster.Checks.Executed(replica, instance, batch);
        cluster.Checks.TookEffect(replica, owner, instance.Index, batch, effects);
        cluster.Coverage.Execute(owner, instance.Index, batch.IsNoOp, effects.IsFirst, cluster.World.Now, Late);
        _hasExecuted = true;
        cluster.Report(Moment.Execute, replica);
    }

    public void Restored(ReplicaId replica, IReadOnlyCollection<InstanceRange> executed)
    {
        if (system.IsDead)
        {
            return;
        }

        var instances = new InstanceSet(executed);
        cluster.World.RecordNumbers((ulong)Moment.Restore, replica.Packed, (ulong)instances.Count, []);
        cluster.Checks.Restored(replica, instances, cluster.Ledger.Restored(replica, instances));
        cluster.Coverage.SnapshotsFromPeers += _hasExecuted ? 1 : 0;
        cluster.Coverage.SnapshotsRestored++;
        cluster.Report(Moment.Restore, replica);
    }

    private void Record(Moment moment, ReplicaId replica, Instance instance) =>
        cluster.World.RecordNumbers(
            (ulong)moment, replica.Packed, instance.Owner.Packed, BitConverter.GetBytes(instance.Index));
}
