using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Observes the roles of one incarnation of a replica. It passes each step to the checks, counts it, and lets a fault
/// strike at that step. The rest of a mailbox run in which the replica was killed is ignored, because it has no effect.
/// </summary>
internal sealed partial class NodeObserver(SimulatedCluster cluster, SimulatedSystem system) : IReplicaObserver
{
    public const string HashesAgree = "hashes agree";

    /// <summary>The check that only a replica whose disk was copied is taken for stale or diverged.</summary>
    private const string NoFalseAlarm = "no false divergence";

    /// <summary>The trace tag of a new epoch. The other tags are values of <see cref="Moment"/>.</summary>
    private const ulong EpochRecord = 63;

    private static readonly TimeSpan Late = TimeSpan.FromMilliseconds(500);

    private bool _hasExecuted;
    private long _epoch;

    public void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers(EpochRecord, replica.Packed, (ulong)epoch.Number, []);
            cluster.Checks.Began(replica, epoch, quorums);
            _epoch = epoch.Number;
            cluster.Lives.OnBegan(replica, epoch);
            cluster.ReportEpoch(replica, epoch);
        }
    }

    public void Sweeps(ReplicaId replica, long epoch, IReadOnlyList<ObjectKey> objects) =>
        cluster.Lives.OnProposed(epoch, objects);

    void IReplicaObserver.ErasesAll(ReplicaId replica)
    {
        if (!system.IsDead)
        {
            cluster.Coverage["replicas that erased all keys"]++;
            cluster.Checks.ErasesAll(replica);
        }
    }

    private string LifeOf(string log) => cluster.Lives.LogOf(log, _epoch);

    public void Removed(ReplicaId replica, ReplicaId voter)
    {
        if (!system.IsDead)
        {
            cluster.Coverage["unreachable voters removed"]++;
        }
    }

    public void ResultsExpired(ReplicaId replica, long bytes)
    {
        if (!system.IsDead)
        {
            cluster.Coverage["bytes of results expired"] += bytes;
        }
    }

    public void Differs(ReplicaId replica, ReplicaId peer, string where) =>
        cluster.Checks.Report(
            HashesAgree, "the hashes that replicas compare", $"{replica} and {peer} differ in {where}");

    public void Disputes(ReplicaId replica, ReplicaId peer, string reason)
    {
        if (peer != cluster.Copied)
        {
            cluster.Checks.Report(NoFalseAlarm, "only a copied disk is stale", $"{replica} says: {reason}");
        }
    }

    public void Placed(ReplicaId replica, string log, QuorumSystem quorums)
    {
        if (!system.IsDead)
        {
            cluster.Checks.Placed(replica, log, quorums);
        }
    }

    public void Changed(ReplicaId replica, object state)
    {
        if (!system.IsDead)
        {
            foreach (var invariant in cluster.Invariants)
            {
                invariant.Changed(replica, system, state);
            }
        }
    }

    public void Promised(ReplicaId replica, string log, Ballot ballot)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers((ulong)Moment.Promise, replica.Packed, ballot.Packed, []);
            cluster.Checks.Promised(replica, LifeOf(log), ballot);
            cluster.Coverage.Promises++;
            cluster.Report(Moment.Promise, replica);
        }
    }

    public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch) =>
        Accepted(replica, log, slot, ballot, batch, null);

    public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch, SlotShare? share)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers((ulong)Moment.Vote, replica.Packed, (ulong)slot, []);
            cluster.Checks.Accepted(replica, LifeOf(log), slot, ballot, batch, share);
            cluster.Coverage.Votes++;
            cluster.Report(Moment.Vote, replica);
        }

        if (!system.IsDead && share is { Kind: SlotShareKind.Part } && ballot.Owner == replica)
        {
            cluster.Report(Moment.Held, replica);
        }
    }

    public void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, Batch batch)
    {
        if (!system.IsDead)
        {
            cluster.Checks.Witnessed(replica, log, after, ballot, batch);
        }
    }

    public void Led(ReplicaId replica, string log, Ballot ballot)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers((ulong)Moment.Lead, replica.Packed, ballot.Packed, []);
            cluster.Checks.Led(replica, LifeOf(log), ballot);
            cluster.Coverage.Elections++;
            if (log.Length > 0 && cluster.LeaderOf(log) is { } before
                && !cluster.Epochs.Newest.Members.Contains(before))
            {
                cluster.Coverage["handed over at leave"]++;
            }

            cluster.NoteLeader(replica, log, ballot);
            cluster.Report(Moment.Lead, replica);
        }
    }

    public void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot)
    {
        if (!system.IsDead)
        {
            cluster.Checks.Opened(replica, log, ballot, firstSlot);
            cluster.Coverage["fast ballots"]++;
        }
    }

    public void Decided(ReplicaId replica, string log, long slot, Batch batch) =>
        Decided(replica, log, slot, batch, null);

    public void Decided(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers((ulong)Moment.Decide, replica.Packed, (ulong)slot, []);
            cluster.Checks.Decided(replica, LifeOf(log), slot, batch, share);
            cluster.Coverage.Decisions++;
            cluster.Report(Moment.Decide, replica);
        }
    }

    public void Executed(ReplicaId replica, string log, long slot, Batch batch) =>
        Executed(replica, log, slot, batch, null);

    public void Executed(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share)
    {
        if (system.IsDead)
        {
            return;
        }

        cluster.World.RecordNumbers((ulong)Moment.Execute, replica.Packed, (ulong)slot, []);
        var effects = cluster.Ledger.Executed(replica, log, slot, LifeOf(log));
        if (effects.IsFirst)
        {
            cluster.Lives.OnFirstExecuted(log, slot, _epoch);
        }

        cluster.Checks.Executed(replica, LifeOf(log), slot, batch, share);
        cluster.Checks.TookEffect(replica, LifeOf(log), slot, batch, effects);
        var commits = false;
        if (effects.IsFirst && share is { Kind: SlotShareKind.Commit or SlotShareKind.Part } commit)
        {
            var group = cluster.Ledger.Committed(replica, log, commit.Attempt);
            commits = group.Count > 0;
            group.ForEach(one => cluster.Checks.TookEffect(replica, LifeOf(log), slot, one.Command, one.Effects));
            cluster.Coverage["transactions that shared rounds"] += group.Count > 1 ? group.Count : 0;
        }

        cluster.Coverage.Execute(log, slot, batch.IsNoOp && share is null, effects.IsFirst, cluster.World.Now, Late);
        _hasExecuted = true;
        cluster.Report(Moment.Execute, replica);
        if (share is { } known && effects.IsFirst)
        {
            ReportShare(replica, known, commits);
        }
    }

    public void Tried(ReplicaId replica, UInt128 attempt, int position, Batch command)
    {
        if (!system.IsDead)
        {
            cluster.Ledger.Tried(replica, attempt, position, command);
        }
    }

    /// <summary>
    /// Reports a transaction step at the replica that executed its slot first, which is nearly always its coordinator.
    /// </summary>
    /// <param name="commits">Whether this is the first slot in which the transaction takes effect.</param>
    private void ReportShare(ReplicaId replica, SlotShare share, bool commits)
    {
        var (name, moment) = share.Kind switch
        {
            SlotShareKind.Part when commits => ("commits of transactions", Moment.Committed),
            SlotShareKind.Part => ("further parts", Moment.Released),
            SlotShareKind.Hold => ("holds", Moment.Held),
            SlotShareKind.Commit => ("commits of transactions", Moment.Committed),
            SlotShareKind.Release => ("releases", Moment.Released),
            SlotShareKind.Abandon => ("abandons", null),
            _ => ("transactions refused", (Moment?)null),
        };
        cluster.Coverage[name]++;
        if (moment is { } reached && !system.IsDead)
        {
            cluster.Report(reached, replica);
        }
    }

    public void Restored(ReplicaId replica, string log, long slot)
    {
        if (system.IsDead)
        {
            return;
        }

        cluster.World.RecordNumbers((ulong)Moment.Restore, replica.Packed, (ulong)slot, []);
        cluster.Checks.Restored(replica, LifeOf(log), slot, cluster.Ledger.Restored(replica, log, slot, LifeOf(log)));
        if (_hasExecuted)
        {
            cluster.Coverage.SnapshotsFromPeers++;
        }

        cluster.Coverage.SnapshotsRestored++;
        cluster.Report(Moment.Restore, replica);
    }

    public void Holds(ReplicaId replica, string register, RegisterVersion version)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers((ulong)Moment.Vote, replica.Packed, (ulong)version.Number, []);
            cluster.Checks.Holds(replica, register, version);
            cluster.Coverage.Votes++;
            cluster.Report(Moment.Vote, replica);
        }
    }

    public void Forgets(ReplicaId replica, string register, RegisterVersion version)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers((ulong)Moment.Vote, replica.Packed, (ulong)version.Number, []);
            cluster.Checks.Forgets(replica, register, version);
            cluster.Coverage["registers forgotten"]++;
        }
    }

    public void Serves(ReplicaId replica, string register, RegisterVersion version)
    {
        if (!system.IsDead)
        {
            cluster.World.RecordNumbers((ulong)Moment.Execute, replica.Packed, (ulong)version.Number, []);
            cluster.Checks.Serves(replica, register, version);
            cluster.Report(Moment.Execute, replica);
        }
    }
}
