using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Stamps;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Tests that a replica stops if it starts on an old or duplicate copy of its disk, where it has forgotten votes. The
/// replica gets the copy once every other replica has stored a later position of its journal. The checks do not see
/// what the replica does on the copy, so a decision that counts one of its votes is a violation. When it has stopped
/// permanently, it gets its real disk back.
/// </summary>
internal sealed class DiskCopies(SimulatedCluster cluster, FaultInjector injector)
{
    /// <summary>The check that a replica on such a copy stops.</summary>
    public const string CopiesStop = "old copies stop";

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The real disk, while the replica runs on the copy.</summary>
    private DiskImage? _realDisk;

    /// <summary>Whether no replica runs on a copy, or it has stored that it must stay stopped.</summary>
    public bool HasStopped =>
        cluster.OnCopy is not { } victim || OpenJournal(cluster.Node(victim).Disk).StopReason is not null;

    /// <param name="began">Called when the replica is put on the copy.</param>
    public void Begin(DiskCopyEvent fault, ReplicaId victim, Action began)
    {
        if (cluster.Copied is not null || cluster.Replicas.Length == 1)
        {
            return;
        }

        cluster.Copied = victim;
        if (fault.Moves)
        {
            injector.Crash(victim, fault.For, tearsLastWrite: false);
            cluster.Addresses[victim] = "the new machine";
            cluster.Joining.Add(victim);
        }

        var disk = cluster.Node(victim).Disk;
        var (copy, journal) = (disk.TakeImage(), OpenJournal(disk));
        PollUntil(() => cluster.Started.All(
            other => other == victim || HasSeenLaterPosition(other, victim, journal)), () =>
        {
            began();
            injector.Crash(victim, fault.For, tearsLastWrite: false);
            (_realDisk, cluster.OnCopy) = (disk.TakeImage(), victim);
            disk.Restore(copy);
            PollUntil(() => HasStopped, () =>
            {
                injector.Crash(victim, fault.For, tearsLastWrite: false);
                PutRealDiskBack();
            });
        });
    }

    /// <summary>Crashes the replica and restores its real disk, without starting it.</summary>
    public void PutRealDiskBack()
    {
        var node = cluster.Node(cluster.OnCopy!.Value);
        node.Crash();
        node.Disk.Restore(_realDisk!);
        (_realDisk, cluster.OnCopy) = (null, null);
        cluster.Coverage["old copies stopped"]++;
    }

    /// <summary>Opens the journal's own records (table 0) as a replica that starts on the disk would.</summary>
    private static TrackedJournal OpenJournal(SimulatedDisk disk)
    {
        var store = new MemoryJournalStore();
        store.Commit(
            [.. disk.Records(0).Select(static row => JournalWrite.Put(0, row.Key, row.Value))], static _ => { });
        var journal = new TrackedJournal(store);
        journal.Start(nonce: 0, address: "", mayHaveMoved: false);
        return journal;
    }

    private bool HasSeenLaterPosition(ReplicaId witness, ReplicaId victim, TrackedJournal copy) =>
        OpenJournal(cluster.Node(witness).Disk).PositionOf(victim) is { } seen
        && (copy.Lineage with { Journal = seen.Journal }).Lacks(seen);

    private void PollUntil(Func<bool> condition, Action then) => injector.After(s_pollInterval, () =>
    {
        if (condition())
        {
            then();
        }
        else
        {
            PollUntil(condition, then);
        }
    });
}
