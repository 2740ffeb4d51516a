using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Damages records that a replica must be able to repair: parts of its snapshot, and entries that its disk knows to be
/// decided. It damages one replica in a run, and only what at least half of the log's other voters have on their disks.
/// </summary>
internal sealed class RecordCorruptor(SimulatedCluster cluster)
{
    private readonly SeededRandom _random = cluster.World.Random.Fork("corruption");

    /// <summary>Replicas that a requested membership change may leave as the only voter.</summary>
    private readonly HashSet<ReplicaId> _mayBeAlone = [];

    /// <summary>How often the victim had started when it was last damaged.</summary>
    private int _startsAtDamage;

    /// <summary>Whether all other members must have a record, because any of them may be the one that stays.</summary>
    public bool NeedsAllCopies { get; set; }

    /// <summary>The replica whose disk was damaged, or null if there is none yet.</summary>
    public ReplicaId? Victim { get; private set; }

    /// <summary>
    /// Whether the error reports damage that was done on purpose. On any other disk it is a violation, so that a repair
    /// cannot hide a bug which loses records.
    /// </summary>
    public static bool Explains(SimulatedDisk disk, WorldFailure failure) =>
        disk.WasCorrupted && failure.Message.Contains(JournalRepair.Finding, StringComparison.Ordinal);

    /// <summary>Damages a record of the <see cref="Victim"/>, or of this replica if there is none yet.</summary>
    /// <returns>False if the disk has no such record now.</returns>
    public bool TryCorrupt(ReplicaId replica, bool inSnapshot)
    {
        replica = Victim ?? replica;
        var disk = cluster.Node(replica).Disk;
        var keys = StoredLog.On(disk).SelectMany(log => Repairable(log, replica, inSnapshot)).ToList();
        if (keys.Count == 0 || _mayBeAlone.Contains(replica))
        {
            return false;
        }

        (Victim, _startsAtDamage) = (replica, cluster.Node(replica).Starts);
        disk.Corrupt(inSnapshot ? SnapshotJournal.SnapshotTable : LogJournal.LogTable, keys[_random.Next(keys.Count)]);
        cluster.Coverage[inSnapshot ? "corrupted snapshots" : "corrupted entries"]++;
        return true;
    }

    /// <summary>
    /// False if the change would leave the victim as the only voter before a start has found its damage: no protocol
    /// can survive that. Otherwise a replica that the change leaves alone is not damaged from now on.
    /// </summary>
    public bool TryAllowChange(ReplicaId[] add, ReplicaId[] remove)
    {
        if (cluster.Epochs.Newest.Voters.Union(add).Except(remove).ToArray() is not [var last])
        {
            return true;
        }

        var node = cluster.Node(last);
        if (last == Victim && node.Disk.HasCorruptedRecords && node.Starts == _startsAtDamage)
        {
            return false;
        }

        _mayBeAlone.Add(last);
        return true;
    }

    private IEnumerable<byte[]> Repairable(StoredLog log, ReplicaId replica, bool inSnapshot)
    {
        var votes = log.Votes.ToList();
        var epoch = cluster.Epochs.Newest;
        var others = (NeedsAllCopies ? epoch.Members : epoch.Voters).Where(voter => voter != replica)
            .Select(voter => (log with { Disk = cluster.Node(voter).Disk }).Decided)
            .Where(decided => decided > 0 || NeedsAllCopies).OrderDescending().ToList();

        // A protocol that has snapshots and no log cannot repair them at a start.
        if (votes.Count == 0 || others.Count == 0)
        {
            return [];
        }

        var (copied, snapshot) = (others[NeedsAllCopies ? ^1 : (others.Count - 1) / 2], log.Snapshot);
        return inSnapshot
            ? log.Parts.Where(part => part.Slot == snapshot && snapshot <= copied).Select(static part => part.Key)
            : votes.Where(vote => vote.Slot <= copied)
                .Where(vote => votes.Exists(later => later.Slot > vote.Slot && later.Commit >= vote.Slot))
                .Select(static vote => vote.Key);
    }
}
