using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// Writes keys with the revisions that they had in another store, and discards the history. It creates no changes, so
/// clients must stay away until the last such command. An entry whose lease does not exist is left out, as if it had
/// expired. The result is a plain <see cref="StoreResult"/>.
/// <code>
/// restore := signature, revision, count, (key, create revision, mod revision, version, lease, value){count}
/// </code>
/// </summary>
/// <param name="Revision">
/// The revision of the other store. This store continues from it, or from just above its own if that is higher.
/// </param>
internal sealed record RestoreEntries(long Revision, IReadOnlyList<StoreEntry> Entries) : StoreCommand
{
    public const int MaxEntries = 4096;
    public const int MaxKeyBytes = KeyValueLimits.MaxLargeKeyBytes;
    public const int MaxValueBytes = KeyValueLimits.MaxLargeValueBytes;

    internal override StoreCode Code => StoreCode.RestoreEntries;

    /// <summary>Whether a store at that revision can hold a key with these numbers.</summary>
    public static bool AreInOrder(long create, long mod, long version, long revision) =>
        create >= 1 && create <= mod && mod <= revision && version is >= 1 and <= StoreLimits.MaxBumpedRevision;

    /// <summary>Reads what follows the signature.</summary>
    public static RestoreEntries Read(ref WireReader reader, EntryLimits limits)
    {
        var (revision, count) = ((long)reader.VarUInt(), reader.Count());
        StoreCommandRules.RequireAtMost(count, MaxEntries, "restored keys in a command");
        var entries = new StoreEntry[count];
        for (var index = 0; index < count; index++)
        {
            var key = reader.Bytes().Span;
            entries[index] = new StoreEntry(
                limits.AllowsBytesOf(key)
                    ? KeyEncoding.GetString(key)
                    : throw new WireFormatException("a key is not UTF-8"),
                CreateRevision: (long)reader.VarUInt(), ModRevision: (long)reader.VarUInt(),
                Version: (long)reader.VarUInt(), Lease: (long)reader.VarUInt(), Value: reader.Bytes());
        }

        return new RestoreEntries(revision, entries);
    }

    /// <summary>Writes what follows the signature.</summary>
    public void Write(WireWriter writer)
    {
        writer.VarUInt((ulong)Revision);
        writer.VarInt(Entries.Count);
        foreach (var entry in Entries)
        {
            KeyEncoding.Write(entry.Key, writer);
            writer.VarUInt((ulong)entry.CreateRevision);
            writer.VarUInt((ulong)entry.ModRevision);
            writer.VarUInt((ulong)entry.Version);
            writer.VarUInt((ulong)entry.Lease);
            writer.Bytes(entry.Value.Span);
        }
    }

    /// <exception cref="InvalidCommandException">The command is invalid.</exception>
    public void Check()
    {
        if (Revision is < 1 or > StoreLimits.MaxBumpedRevision)
        {
            throw new InvalidCommandException("a store is restored at a revision from 1 to 2^58");
        }

        foreach (var entry in Entries)
        {
            StoreCommandRules.RequireAtMost(KeyEncoding.GetByteCount(entry.Key), MaxKeyBytes, "bytes in a key");
            StoreCommandRules.RequireAtMost(entry.Value.Length, MaxValueBytes, "bytes in a value");
            if (entry.Key.Length == 0 || !AreInOrder(entry.CreateRevision, entry.ModRevision, entry.Version, Revision))
            {
                throw new InvalidCommandException("a restored key is empty, or its revisions are out of order");
            }
        }
    }
}
