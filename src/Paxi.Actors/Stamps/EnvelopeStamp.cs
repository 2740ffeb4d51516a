using Paxi.Actors.Wire;

namespace Paxi.Actors.Stamps;

/// <summary>What an <see cref="EnvelopeStamp"/> says about its sender and its receiver.</summary>
[Flags]
internal enum StampFlags : byte
{
    None = 0,

    /// <summary>The sender wants a stamp in return, at once.</summary>
    Asks = 1,

    /// <summary>The sender has a new address, and waits for <see cref="HasStored"/>.</summary>
    IsMoving = 2,

    /// <summary>The run of <see cref="EnvelopeStamp.Seen"/> is on the sender's disk.</summary>
    HasStored = 4,

    /// <summary>The sender admits to being an old copy: it lacks a state that the receiver has seen.</summary>
    Admits = 8,

    /// <summary>The receiver has admitted to being an old copy, and must stop.</summary>
    Rejects = 16,

    /// <summary>
    /// The sender's journal is stopped or its disk has stalled, so it can neither vote nor record. A moving replica
    /// also gets this answer while the sender still hears the original.
    /// </summary>
    CannotStore = 32,

    // The bit 64 is reserved, because release 1f541300 always sets it.

    /// <summary>The sender has accepted an envelope of the receiver recently (PeerContacts.cs).</summary>
    Hears = 128,
}

/// <summary>The slot that a hash in a <see cref="EnvelopeStamp"/> refers to.</summary>
internal enum HashKind : byte
{
    /// <summary>The last slot that the sender has executed.</summary>
    Latest,

    /// <summary>The last slot that the receiver has reported.</summary>
    Answer,

    /// <summary>The slot of the snapshot that the receiver is downloading.</summary>
    Snapshot,
}

internal readonly record struct StampedHash(string Log, HashKind Kind, LogHash Hash);

/// <summary>
/// A header of an envelope in which a replica reports the history of its journal and the hashes of its logs, so that
/// the receiver can detect an old copy of a disk or a diverged log. DivergenceGuard.cs describes the protocol, and
/// defines run, position and lineage.
/// </summary>
/// <param name="Cluster">The sender's cluster ID; 0 if it has none.</param>
/// <param name="Seen">The last position of the receiver's journal that the sender knows.</param>
internal sealed record EnvelopeStamp(
    ulong Cluster, StampFlags Flags, JournalLineage Lineage, JournalPosition? Seen, IReadOnlyList<StampedHash> Hashes)
{
    /// <summary>
    /// The <see cref="Release"/> of this build. Each release raises it by one. It is not taken from the version, which
    /// a build may set to anything.
    /// </summary>
    public const int OwnRelease = 10;

    private const int MinHashBytes = 12;

    /// <summary>
    /// A hash of the ID and address of each replica that the sender knows. It is empty unless the envelope is a
    /// probe or has the sender's cluster identity.
    /// </summary>
    public IReadOnlyList<ulong> Addresses { get; init; } = [];

    /// <summary>The sender's <see cref="WireRegistry.AnnouncedTags"/>.</summary>
    public IReadOnlyList<TagName> Tags { get; init; } = [];

    /// <summary>The sender's agreed settings, if the receiver's fingerprint differs.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Settings { get; init; } = [];

    /// <summary>Whether the sender owns no key, for health checks.</summary>
    public bool OwnsNoKeys { get; init; }

    /// <summary>The serial number of the sender's release. Null in the simulator and from an older peer.</summary>
    public int? Release { get; init; }

    /// <summary>
    /// Whether the receiver only answers, and records nothing. That is the first step of a move to another address
    /// (PendingMove.cs), and the search for a silent peer (PeerAddresses.cs).
    /// </summary>
    public bool IsProbe => Has(StampFlags.IsMoving) && Lineage.Journal == 0;

    /// <summary>Whether the sender is in either step of a move. A search for a silent peer has no position.</summary>
    public bool IsOfMove => Has(StampFlags.IsMoving) && Seen is not null;

    public bool Has(StampFlags flag) => (Flags & flag) != 0;

    /// <summary>True for an old copy, and for a delayed envelope that cannot be distinguished from one.</summary>
    /// <remarks>Within one run, a lower count of commits only means that envelopes were reordered.</remarks>
    /// <param name="known">The last position of the sender's journal that the receiver knows.</param>
    public bool IsOfOldCopy(JournalPosition? known) =>
        Has(StampFlags.Admits) || (known is { } seen && !seen.IsSameRun(Lineage.Position) && Lineage.Lacks(seen));

    public ReadOnlyMemory<byte> ToBytes()
    {
        var writer = new WireWriter();
        writer.UInt64(Cluster);
        writer.Byte((byte)Flags);
        Lineage.Write(writer);
        writer.Bool(Seen is not null);
        Seen?.Write(writer);
        writer.VarInt(Hashes.Count);
        foreach (var (log, kind, hash) in Hashes)
        {
            writer.Text(log);
            writer.Byte((byte)kind);
            writer.VarInt(hash.Origin);
            writer.VarInt(hash.Slot);
            writer.UInt64(hash.Value);
        }

        // An optional field is omitted only if nothing follows it.
        var writesOwnership = OwnsNoKeys || Release is not null;
        var writesSettings = Settings.Count > 0 || writesOwnership;
        var writesTags = Tags.Count > 0 || writesSettings;
        if (Addresses.Count > 0 || writesTags)
        {
            writer.VarInt(Addresses.Count);
            foreach (var address in Addresses)
            {
                writer.UInt64(address);
            }
        }

        if (writesTags)
        {
            TagName.Write(Tags, writer);
        }

        if (writesSettings)
        {
            writer.VarInt(Settings.Count);
            foreach (var (name, value) in Settings)
            {
                writer.Text(name);
                writer.Text(value);
            }
        }

        if (writesOwnership)
        {
            writer.Bool(OwnsNoKeys);
        }

        if (Release is { } release)
        {
            writer.VarInt(release);
        }

        return writer.WrittenMemory;
    }

    /// <summary>Bytes after the known fields are ignored, so that a later release can add some.</summary>
    /// <returns>Null if the bytes are not a stamp.</returns>
    public static EnvelopeStamp? TryRead(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return Read(new WireReader(bytes));
        }
        catch (WireFormatException)
        {
            return null;
        }
    }

    private static EnvelopeStamp Read(WireReader reader)
    {
        var (cluster, flags, lineage) = (reader.UInt64(), (StampFlags)reader.Byte(), JournalLineage.Read(ref reader));
        JournalPosition? seen = reader.Bool() ? JournalPosition.Read(ref reader) : null;
        var hashes = new StampedHash[reader.Count(MinHashBytes)];
        for (var index = 0; index < hashes.Length; index++)
        {
            var (log, kind) = (reader.Text(), (HashKind)reader.Byte());
            hashes[index] = new StampedHash(log, kind, new LogHash(reader.VarInt(), reader.VarInt(), reader.UInt64()));
        }

        ulong[] addresses = reader.End ? [] : new ulong[reader.Count(sizeof(ulong))];
        for (var index = 0; index < addresses.Length; index++)
        {
            addresses[index] = reader.UInt64();
        }

        TagName[] tags = reader.End ? [] : TagName.Read(ref reader);
        KeyValuePair<string, string>[] settings = reader.End ? [] : new KeyValuePair<string, string>[reader.Count(2)];
        for (var index = 0; index < settings.Length; index++)
        {
            settings[index] = new(reader.Text(), reader.Text());
        }

        return new(cluster, flags, lineage, seen, hashes)
        {
            Addresses = addresses,
            Tags = tags,
            Settings = settings,
            OwnsNoKeys = !reader.End && reader.Bool(),
            Release = reader.End ? null : int.CreateSaturating(reader.VarInt()),
        };
    }
}
