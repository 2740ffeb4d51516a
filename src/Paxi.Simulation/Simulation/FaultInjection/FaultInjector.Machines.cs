using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>Injects the faults of machines: crashes, pauses, disk faults and clock faults.</summary>
internal sealed partial class FaultInjector
{
    /// <summary>
    /// How long a suspended machine receives nothing from its peers, as a multiple of the suspension.
    /// </summary>
    private const double SilenceFactor = 1.5;

    /// <summary>Between two attempts to find a record that may be corrupted.</summary>
    private static readonly TimeSpan s_corruptionRetry = TimeSpan.FromMilliseconds(200);

    /// <summary>The replica that most recently lost its disk, and the epoch in which it did.</summary>
    private (ReplicaId Replica, long Epoch)? _lostDisk;

    internal void Crash(ReplicaId replica, TimeSpan span, bool tearsLastWrite)
    {
        var node = _cluster.Node(replica);
        var usual = node.Disk.Options;
        node.Disk.Options =
            usual with
            {
                TornTail = tearsLastWrite ? 1.0 : 0.0,
                UnsyncedSurvival = tearsLastWrite ? 0.0 : usual.UnsyncedSurvival,
            };
        node.Crash();
        node.Disk.Options = usual;
        var faults = _machineFaults[replica];
        faults.Down++;
        After(span, () =>
        {
            if (--faults.Down == 0 && !node.IsUp && !_removed.HasExited(replica))
            {
                node.Start();
            }
        });
    }

    /// <summary>
    /// Crashes a coordinator, and loses its messages in flight to a random half of its peers. Otherwise, every acceptor
    /// would nearly always vote for every part of the transaction, and a recovery would find them all.
    /// </summary>
    private void CrashWhileProposing(ReplicaId replica, CrashEvent crash)
    {
        var unreached = _cluster.Started.Where(other => other != replica && _random.Next(2) == 0);
        CutLinks(crash.For, [replica], [.. unreached], CutDirection.Out);
        Crash(replica, crash.For, crash.TearsLastWrite);
    }

    private void PowerCut(PowerCutEvent cut)
    {
        Count(cut);
        for (var index = 0; index < cut.Replicas.Length; index++)
        {
            Crash(cut.Replicas[index], cut.For + (cut.Stagger * index), tearsLastWrite: index % 2 == 0);
        }
    }

    private void RestartInTurn(RestartsEvent fault)
    {
        Count(fault);
        for (var turn = 0; turn < fault.For / fault.Every; turn++)
        {
            var replica = _cluster.Replicas[turn % _cluster.Replicas.Length];
            After(fault.Every * turn, () =>
            {
                _cluster.Coverage["restarts in turn"]++;
                Crash(replica, fault.Away, tearsLastWrite: false);
            });
        }
    }

    /// <summary>Pauses a machine. If pauses overlap, it resumes when the last one ends.</summary>
    private void Pause(ReplicaId replica, TimeSpan span, Action<SimulatedNode> stop)
    {
        var node = _cluster.Node(replica);
        if (!node.IsUp)
        {
            return;
        }

        var system = node.System;
        stop(node);
        _pauses[system.Index] = _pauses.GetValueOrDefault(system.Index) + 1;
        After(span, () =>
        {
            if (--_pauses[system.Index] == 0 && !system.IsDead)
            {
                system.Resume();
            }
        });
    }

    /// <summary>
    /// Suspends a machine. Messages from other replicas are lost meanwhile and for a while afterwards, as TCP's backoff
    /// would cause. Clients reach it at once, and it must not answer from its stale state.
    /// </summary>
    private void Suspend(ReplicaId replica, TimeSpan span)
    {
        CutLinks(
            span * SilenceFactor, [replica], [.. _cluster.Started.Where(other => other != replica)], CutDirection.In);
        Pause(replica, span, static node => node.Suspend());
    }

    private void SlowDown(SlowDiskEvent fault, ReplicaId replica)
    {
        Count(fault);
        var faults = _machineFaults[replica];
        var disk = _cluster.Node(replica).Disk;
        faults.Slow.Add(fault.Delay);
        UpdateDelay();
        After(fault.For, () =>
        {
            faults.Slow.Remove(fault.Delay);
            UpdateDelay();
        });

        void UpdateDelay()
        {
            var max = faults.Slow.Count == 0 ? TimeSpan.Zero : faults.Slow.Max();
            var delay = max == TimeSpan.Zero ? _conditions.DiskDelay : DelayDistribution.Exponential(max, max / 2);
            disk.Options = disk.Options with { WriteDelay = delay };
        }
    }

    private void FailDisk(DiskFailureEvent fault, ReplicaId replica)
    {
        Count(fault);
        var faults = _machineFaults[replica];
        var node = _cluster.Node(replica);
        faults.Failing++;
        node.Disk.IsFailing = true;
        After(fault.For, () =>
        {
            if (--faults.Failing > 0)
            {
                return;
            }

            node.Disk.IsFailing = false;
            if (node.IsUp && node.Disk.HasFault)
            {
                node.Restart();
            }
        });
    }

    private void Corrupt(CorruptionEvent fault)
    {
        if (Resolve(fault.Target) is not { } replica || !Corruptor.TryCorrupt(replica, fault.InSnapshot))
        {
            After(s_corruptionRetry, () => Corrupt(fault));
            return;
        }

        Count(fault);
        if (fault.Restarts)
        {
            Crash(Corruptor.Victim!.Value, fault.For, tearsLastWrite: false);
        }
    }

    private void LoseDisk(LostDiskEvent fault, ReplicaId replica)
    {
        var epoch = _cluster.Epochs.Newest;
        if (epoch.IsJoint || !epoch.Voters.Contains(replica) || !HasRejoined(epoch) || !CanDoWithout(epoch, replica))
        {
            return;
        }

        Count(fault);
        _lostDisk = (replica, epoch.Number);
        _removed.WantBack([replica]);
        _cluster.Joining.Remove(replica);
        Crash(replica, fault.For, tearsLastWrite: false);
        _cluster.Node(replica).Disk.Wipe();
        _cluster.Checks.LostDisk(replica);
        if (fault.IsNoticed)
        {
            RejoinAfterDiskLoss(replica);
            return;
        }

        After(fault.For * 2, () =>
        {
            if (RejoinAfterDiskLoss(replica) && _cluster.Node(replica).IsUp)
            {
                _cluster.Node(replica).Restart();
            }
        });
    }

    /// <summary>
    /// Whether the other voters have quorums for both phases and are a valid configuration. It must stay valid without
    /// one more voter, because a removal may just have been decided and be waiting for the lost vote.
    /// </summary>
    private bool CanDoWithout(Epoch epoch, ReplicaId replica)
    {
        try
        {
            var others = epoch.Voters.Remove(replica);
            foreach (var other in others)
            {
                _ = ProtocolQuorums.Create(_cluster.Protocol, others.Remove(other), _cluster.Settings);
            }

            // In a protocol with an in-sync set, this replica may have the only copy of the data.
            return LastingFault.AreEnough(_cluster.Epochs.InForce, [replica])
                && (epoch.Lineup is null or { HasSecondCopy: true } || epoch.Lineup.For(others) is not null);
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    /// <summary>Whether the replica that most recently lost its disk is a voter again.</summary>
    private bool HasRejoined(Epoch epoch) =>
        _lostDisk is not { } lost
        || (epoch.Number > lost.Epoch && epoch.Voters.Contains(lost.Replica)
            && _cluster.Epochs.Those(epoch.Number).Contains(lost.Replica));

    /// <summary>If the replica has lost its disk, makes it join as a new member at its next start.</summary>
    /// <returns>False if it has not lost its disk, or is already set to join.</returns>
    private bool RejoinAfterDiskLoss(ReplicaId replica) =>
        _lostDisk?.Replica == replica && _cluster.Joining.Add(replica);

    private void DisturbClock(ClockEvent fault, ReplicaId replica)
    {
        Count(fault);
        var clock = _cluster.Node(replica).Clock;
        World.Record("clock", replica.ToString(), fault.DriftPartsPerMillion);
        clock.SetDrift(World.NowTicks, fault.DriftPartsPerMillion);
        clock.Step(fault.Step.Ticks);
        After(fault.For, () => clock.SetDrift(World.NowTicks, 0));
    }

    /// <summary>The active faults of one machine. A state lasts until the last fault that causes it ends.</summary>
    private sealed class MachineFaults
    {
        public int Down { get; set; }

        public int Failing { get; set; }

        public List<TimeSpan> Slow { get; } = [];
    }
}
