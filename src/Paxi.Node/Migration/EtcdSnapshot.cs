using System.Buffers.Binary;
using System.Text;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Common;
using KeyRecord = Paxi.Node.Etcd.Messages.KeyValue;

namespace Paxi.Node.Migration;

/// <summary>
/// The current keys and the leases in a database of etcd 3.4 to 3.7. It keeps the names of the keys in memory, and
/// reads their values from the file when they are needed.
/// </summary>
/// <remarks>
/// The bucket <c>key</c> is a log of changes. Its keys are a revision (8 bytes, big-endian), <c>_</c>, the position in
/// that revision (8 bytes), and <c>t</c> for a delete. Its values are <see cref="KeyRecord"/> messages.
/// </remarks>
internal sealed class EtcdSnapshot
{
    private const int RevisionBytes = 17;
    private const int ShownKeyBytes = 80;

    private readonly BoltFile _file;
    private readonly Dictionary<ObjectKey, BoltEntry> _buckets = [];
    private readonly Dictionary<ObjectKey, Place> _keys = [];
    private readonly Dictionary<long, TimeSpan> _leases = [];
    private readonly ILookup<long, Place> _byLease;

    /// <summary>Reads and checks the whole file, which must be seekable and stay open.</summary>
    /// <exception cref="InvalidDataException">The file is damaged, or the store cannot hold its content.</exception>
    public EtcdSnapshot(Stream file)
    {
        _file = new BoltFile(file);
        foreach (var bucket in _file.EntriesOf(_file.Root))
        {
            _buckets.Add(new ObjectKey(bucket.Key.Span), bucket);
        }

        if (!_buckets.ContainsKey(new("key")) || !_buckets.ContainsKey(new("meta"))
            || !_buckets.ContainsKey(new("lease")))
        {
            throw new InvalidDataException("it is a bbolt database, but lacks the buckets of etcd");
        }

        CheckVersion();
        ReadCompactions();
        ReadLeases();
        ReadKeys();
        Access = new EtcdAccess(Entries("authUsers"), Entries("authRoles"));
        Orphans = _keys.Values.Count(place => place.Lease != 0 && !_leases.ContainsKey(place.Lease));
        _byLease = _keys.Values.OrderBy(static place => place.Offset)
            .ToLookup(place => _leases.ContainsKey(place.Lease) ? place.Lease : 0);
        CheckLimits();
    }

    /// <inheritdoc cref="BoltFile.HasChecksum"/>
    public bool HasChecksum => _file.HasChecksum;

    public long Revision { get; private set; } = 1;

    public int Keys => _keys.Count;

    /// <summary>The size of the current keys and their values.</summary>
    public long Bytes => _keys.Sum(static key => (long)key.Key.Length + key.Value.ValueBytes);

    /// <summary>The time to live that each lease was granted with, by its ID.</summary>
    public IReadOnlyDictionary<long, TimeSpan> Leases => _leases;

    /// <summary>Keys whose lease is not in the file. As in etcd, they never expire.</summary>
    public int Orphans { get; }

    public EtcdAccess Access { get; }

    public int KeysWithoutLease => _byLease[0].Count();

    /// <summary>Whether the file has that key with the same revision.</summary>
    public bool Contains(StoreEntry entry) =>
        _keys.TryGetValue(new ObjectKey(KeyEncoding.GetBytes(entry.Key)), out var place)
        && place.Mod == entry.ModRevision;

    /// <param name="lease">0 for the keys without a lease.</param>
    public IEnumerable<StoreEntry> EntriesOf(long lease) => _byLease[lease].Select(place =>
    {
        var record = EtcdRecord.Parse(KeyRecord.Parser, _file.Read(place.Offset, place.Length));
        return record.ModRevision == place.Mod
            ? new StoreEntry(
                KeyEncoding.GetString(record.Key.Span), record.Value.Memory, record.CreateRevision, record.ModRevision,
                record.Version, lease)
            : throw new InvalidDataException("it has changed");
    });

    private static string Shown(ObjectKey key) =>
        $"'{ValueText.Escape(KeyEncoding.GetString(key.Span[..Math.Min(key.Length, ShownKeyBytes)]))}"
        + (key.Length > ShownKeyBytes ? "...'" : "'");

    private static string? Excess(ObjectKey key, Place place) =>
        key.Length > RestoreEntries.MaxKeyBytes ? $"has {key.Length} bytes (at most {RestoreEntries.MaxKeyBytes})"
        : place.ValueBytes > RestoreEntries.MaxValueBytes
            ? $"has a value of {place.ValueBytes} bytes (at most {RestoreEntries.MaxValueBytes})"
            : null;

    private IEnumerable<BoltEntry> Entries(string bucket) =>
        _buckets.TryGetValue(new ObjectKey(bucket), out var found) ? _file.EntriesOf(found) : [];

    private void CheckVersion()
    {
        var text = Entries("cluster").FirstOrDefault(static entry => entry.Key.Span.SequenceEqual("clusterVersion"u8));
        if (Version.TryParse(Encoding.ASCII.GetString(text.Value.Span), out var version)
            && version >= new Version(3, 8))
        {
            throw new InvalidDataException($"it is a database of etcd {version.ToString(2)}, and only those up to 3.7 "
                + "are read; downgrade etcd first, or copy the keys with etcdctl make-mirror");
        }
    }

    /// <summary>If the last change was a delete that is compacted, only the compaction has its revision.</summary>
    private void ReadCompactions()
    {
        foreach (var entry in Entries("meta"))
        {
            if (entry.Key.Span.SequenceEqual("scheduledCompactRev"u8)
                || entry.Key.Span.SequenceEqual("finishedCompactRev"u8))
            {
                NoteRevision(entry.Value.Span);
            }
        }
    }

    private void ReadLeases()
    {
        foreach (var entry in Entries("lease"))
        {
            var lease = EtcdRecord.Parse(LeaseRecord.Parser, entry.Value.Span);
            var (id, seconds) = (lease.Id, lease.Seconds);
            if (entry.Key.Length != sizeof(long) || id != BinaryPrimitives.ReadInt64BigEndian(entry.Key.Span)
                || id == 0 || seconds < 0 || seconds > StoreLimits.MaxTimeToLive.TotalSeconds)
            {
                throw BoltFile.Damaged($"lease {id:x} is invalid");
            }

            _leases.Add(id, TimeSpan.FromSeconds(seconds));
        }
    }

    private void ReadKeys()
    {
        foreach (var entry in Entries("key"))
        {
            var revision = NoteRevision(entry.Key.Span);
            if (entry.Value.IsEmpty)
            {
                // This is how etcdutl snapshot restore --bump-revision records its revision.
                continue;
            }

            var record = EtcdRecord.Parse(KeyRecord.Parser, entry.Value.Span);
            var key = new ObjectKey(record.Key.Span);
            if (entry.Key.Length > RevisionBytes)
            {
                _keys.Remove(key);
                continue;
            }

            _keys[key] = key.Length > 0 && record.ModRevision == revision
                && RestoreEntries.AreInOrder(record.CreateRevision, record.ModRevision, record.Version, revision)
                ? new Place(entry.Offset, entry.Value.Length, record.Value.Length, record.ModRevision, record.Lease)
                : throw BoltFile.Damaged($"a change in revision {revision} is invalid");
        }
    }

    private long NoteRevision(ReadOnlySpan<byte> bytes)
    {
        var revision = bytes.Length >= RevisionBytes && bytes[8] == '_' && bytes[RevisionBytes..] is [] or [(byte)'t']
            ? BinaryPrimitives.ReadInt64BigEndian(bytes)
            : -1;
        Revision = revision is >= 0 and <= StoreLimits.MaxBumpedRevision
            ? Math.Max(Revision, revision)
            : throw BoltFile.Damaged("a revision is invalid");
        return revision;
    }

    private void CheckLimits()
    {
        var refused = _keys.Where(static key => Excess(key.Key, key.Value) is not null).ToList();
        if (refused is [var (key, place), ..])
        {
            var others = refused.Count == 1 ? "" : $", and {refused.Count - 1} more keys exceed a limit of Paxi";
            throw new InvalidDataException($"the key {Shown(key)} {Excess(key, place)}{others}; "
                + "change or delete such keys in etcd, and save a new snapshot");
        }

        if (_byLease.FirstOrDefault(static keys => keys.Key != 0 && keys.Count() > StoreLimits.LeaseKeys) is { } full)
        {
            throw new InvalidDataException($"lease {full.Key:x} has {full.Count()} keys (at most "
                + $"{StoreLimits.LeaseKeys}); revoke it in etcd or let it expire, and save a new snapshot");
        }
    }

    /// <summary>Where the last record of a key is in the file.</summary>
    private readonly record struct Place(long Offset, int Length, int ValueBytes, long Mod, long Lease);
}
