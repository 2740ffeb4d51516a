using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using static Paxi.Actors.Commands.BatchWire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The parts that messages are made of. The journal writes proposals in the same form.</summary>
internal static partial class WPaxosWire
{
    /// <summary>A cached encoding uses memory for as long as the vote exists, so larger proposals get none.</summary>
    private const int MaxCachedBytes = 1024;

    /// <summary>Precedes a proposal's stamp. It differs from every kind of share.</summary>
    private const byte StampTag = 6;

    /// <summary>Precedes a share with changes. It differs from every kind of share too.</summary>
    private const byte ChangesTag = 7;

    /// <summary>Precedes the receipts in a state's header. It differs from every kind of share too.</summary>
    private const byte ReceiptsTag = 10;

    /// <summary>The minimum size of a receipt: its ID, its slot, and the length of its list.</summary>
    private const int MinReceiptBytes = 11;

    /// <summary>The maximum size of a session's ID with a sequence number.</summary>
    public const int MaxSessionBytes = 17;

    private const int MinSessionBytes = 9;

    public delegate T ItemReader<out T>(ref WireReader reader);

    /// <summary>Returns the proposal with its encoding cached, if it is small.</summary>
    public static Proposal WithCachedEncoding(Proposal proposal)
    {
        if (proposal.Size > MaxCachedBytes)
        {
            return proposal;
        }

        var writer = new WireWriter(proposal.Size);
        WriteProposal(proposal, writer);
        return proposal with { Form = writer.WrittenMemory };
    }

    public static void WriteProposal(Proposal proposal, WireWriter writer)
    {
        if (!proposal.Form.IsEmpty)
        {
            writer.Raw(proposal.Form.Span);
            return;
        }

        WritePlace(proposal.Place, writer);
        WriteBatch(proposal.Batch, writer);
        if (proposal.Stamp is { } stamp)
        {
            writer.Byte(StampTag);
            writer.VarInt(stamp.Epoch);
            WriteSessions(stamp.Retired, writer);
        }

        WriteShare(proposal.Share, writer);
        writer.VarInt(proposal.Place.Slot - proposal.Decided);
    }

    public static Proposal ReadProposal(ref WireReader reader)
    {
        var start = reader.Position;
        var place = ReadPlace(ref reader);
        var batch = ReadBatch(ref reader);
        var tag = reader.Byte();
        var stamp = tag == StampTag ? new SweepStamp(reader.VarInt(), ReadSessions(ref reader)) : null;
        var share = ReadShare((ShareKind)(stamp is null ? tag : reader.Byte()), ref reader);
        var decided = place.Slot - reader.VarInt();
        return new Proposal(place, batch, share, decided) { Stamp = stamp, Form = reader.Since(start) };
    }

    /// <summary>
    /// Writes the header, and then the object's state. Read them with <see cref="ReadHeader"/> and
    /// <see cref="ObjectStates.ReadObject"/>.
    /// </summary>
    public static void WriteWithHeader(ObjectKey key, ObjectStates states, StateHeader header, WireWriter writer)
    {
        if (header.Receipts.Count > 0)
        {
            writer.Byte(ReceiptsTag);
            WriteList(header.Receipts, writer, static (receipt, writer) =>
            {
                WriteId(receipt.Id, writer);
                writer.VarInt(receipt.Slot);
                WritePlaces(receipt.Others, writer);
            });
        }

        WriteShare(header.Tie, writer);
        states.WriteObject(key, writer.Buffer);
    }

    /// <returns>The header, and the remaining bytes, which are the object's state.</returns>
    public static (StateHeader Header, ReadOnlyMemory<byte> State) ReadHeader(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var tag = reader.Byte();
        var receipts = tag != ReceiptsTag ? [] : ReadList(ref reader, MinReceiptBytes,
            static (ref reader) => new Receipt(ReadId(ref reader), reader.VarInt(), ReadPlaces(ref reader)));
        var tie = ReadShare((ShareKind)(tag == ReceiptsTag ? reader.Byte() : tag), ref reader);
        return (new StateHeader(tie, receipts), bytes[reader.Position..]);
    }

    private static void WriteShare(Share? share, WireWriter writer)
    {
        if (share is { HasChanges: true, Ties: true })
        {
            writer.Byte(ChangesTag);
        }

        writer.Byte((byte)(share?.Kind ?? 0));
        if (share is null)
        {
            return;
        }

        WriteId(share.Id, writer);
        WritePlaces(share.Places, writer);
        WriteBatch(share.Command, writer);
        WriteList(share.States, writer, static (state, writer) => writer.Bytes(state.Span));
        if (share.Kind is ShareKind.Part or ShareKind.Cleanup)
        {
            WriteList(share.Drops, writer, static (slot, writer) => writer.VarInt(slot));
        }
    }

    private static Share? ReadShare(ShareKind kind, ref WireReader reader)
    {
        if (kind == 0)
        {
            return null;
        }

        var isTagged = (byte)kind == ChangesTag;
        kind = isTagged ? (ShareKind)reader.Byte() : kind;
        if (isTagged ? kind is not (ShareKind.Hold or ShareKind.Commit) : !Enum.IsDefined(kind))
        {
            throw new WireFormatException($"{(byte)kind} is no kind of a share in a transaction");
        }

        var id = ReadId(ref reader);
        var places = ReadPlaces(ref reader);
        var command = ReadBatch(ref reader);
        var states = ReadList(ref reader, 1, static (ref reader) => reader.Bytes());
        return new Share(kind, id, places, command, states)
        {
            HasChanges = isTagged || kind == ShareKind.Part,
            Drops = kind is ShareKind.Part or ShareKind.Cleanup
                ? ReadList(ref reader, 1, static (ref reader) => reader.VarInt())
                : [],
        };
    }

    public static void WriteId(TransactionId id, WireWriter writer)
    {
        writer.UInt64(id.Start);
        writer.VarInt(id.Number);
    }

    public static TransactionId ReadId(ref WireReader reader) => new(reader.UInt64(), reader.VarInt());

    public static void WriteObject(ObjectKey key, WireWriter writer) => writer.Bytes(key.Span);

    /// <summary>The bytes are copied, because a key lives much longer than the frame.</summary>
    public static ObjectKey ReadObject(ref WireReader reader) => new(reader.Bytes().Span);

    public static void WritePlace(Place place, WireWriter writer)
    {
        WriteObject(place.Object, writer);
        writer.Ballot(place.Ballot);
        writer.VarInt(place.Slot);
    }

    public static Place ReadPlace(ref WireReader reader) =>
        new(ReadObject(ref reader), reader.Ballot(), reader.VarInt());

    public static void WritePlaces(IReadOnlyList<Place> places, WireWriter writer) =>
        WriteList(places, writer, WritePlace);

    public static Place[] ReadPlaces(ref WireReader reader) => ReadList(ref reader, MinPlaceBytes, ReadPlace);

    public static void WriteProposals(IReadOnlyList<Proposal> proposals, WireWriter writer) =>
        WriteList(proposals, writer, WriteProposal);

    public static Proposal[] ReadProposals(ref WireReader reader) =>
        ReadList(ref reader, MinProposalBytes, ReadProposal);

    public static void WriteList<T>(IReadOnlyList<T> items, WireWriter writer, Action<T, WireWriter> write)
    {
        writer.VarInt(items.Count);
        for (var index = 0; index < items.Count; index++)
        {
            write(items[index], writer);
        }
    }

    /// <param name="min">The minimum size of an item in bytes.</param>
    public static T[] ReadList<T>(ref WireReader reader, int min, ItemReader<T> read)
    {
        var count = reader.Count(min);
        var items = count == 0 ? [] : new T[count];
        for (var index = 0; index < items.Length; index++)
        {
            items[index] = read(ref reader);
        }

        return items;
    }

    public static int Number(ref WireReader reader, int max) => reader.VarInt() is var value && value <= max
        ? (int)value
        : throw new WireFormatException($"{value} where at most {max} is possible");

    public static void WriteSessions(IReadOnlyList<KeyValuePair<ulong, long>> sessions, WireWriter writer) =>
        WriteList(sessions, writer, static (session, writer) =>
        {
            writer.UInt64(session.Key);
            writer.VarInt(session.Value);
        });

    public static KeyValuePair<ulong, long>[] ReadSessions(ref WireReader reader) => ReadList(
        ref reader, MinSessionBytes, static (ref reader) => KeyValuePair.Create(reader.UInt64(), reader.VarInt()));
}
