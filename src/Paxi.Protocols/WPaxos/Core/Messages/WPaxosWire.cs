using Paxi.Actors.Configuration;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The wire format of the messages: each one's receiving role, writer and reader. The tags are in
/// <see cref="WPaxosTags"/>. The sender is omitted, because the envelope has it.
/// </summary>
internal static partial class WPaxosWire
{
    /// <summary>
    /// The size limit in bytes for what cannot be split across messages: a proposal, or an object's state.
    /// The rest of a frame is reserved for the other fields of a message and the network headers.
    /// </summary>
    public const int MaxPartBytes = SystemConfiguration.MaxFrameBytes - (16 << 10);

    /// <summary>The minimum size of a place, whose object has an empty name.</summary>
    public const int MinPlaceBytes = 10;

    /// <summary>The minimum size of a proposal, which is a no-op without a share.</summary>
    public const int MinProposalBytes = MinPlaceBytes + 4;

    public static void Register(WireRegistry registry)
    {
        RegisterPhase1(registry);
        RegisterPhase2(registry);
    }

    private static void RegisterPhase1(WireRegistry registry)
    {
        registry.Register<Prepare>(WPaxosTags.Prepare, WPaxosRoles.Acceptor,
            static (message, writer) =>
                WritePlace(new Place(message.Object, message.Ballot, message.FirstSlot), writer),
            static (ref reader, from) => new(from, ReadObject(ref reader), reader.Ballot(), reader.VarInt()));
        registry.Register<Promise>(WPaxosTags.Promise, WPaxosRoles.Owners, static (message, writer) =>
        {
            WritePlace(new Place(message.Object, message.Ballot, message.FirstSlot), writer);
            writer.Bool(message.IsLast);
            writer.VarInt(message.Truncated);
            writer.VarInt(message.Decided);
            WriteProposals(message.Votes, writer);
            if (!message.Holders.Members.IsEmpty)
            {
                writer.UInt64(message.Holders.Members.Bits);
            }
        }, static (ref reader, from) => new(from, ReadObject(ref reader), reader.Ballot(), reader.VarInt(),
            reader.Bool(), reader.VarInt(), reader.VarInt(), ReadProposals(ref reader))
        {
            Holders = reader.End ? default : new LeaseHolders(new VoteSet(reader.UInt64())),
        });
        registry.Register<Reject>(WPaxosTags.Reject, WPaxosRoles.Owners, static (message, writer) =>
        {
            WriteObject(message.Object, writer);
            writer.Ballot(message.Ballot);
            writer.Ballot(message.Promised);
        }, static (ref reader, from) => new(from, ReadObject(ref reader), reader.Ballot(), reader.Ballot()));
        registry.Register<Demand>(WPaxosTags.Demand, WPaxosRoles.Owners,
            static (message, writer) => writer.UInt32(message.PerSecond),
            static (ref reader, from) => new(from, reader.UInt32()));
        registry.Register<Handover>(WPaxosTags.Handover, WPaxosRoles.Owners, static (message, writer) =>
        {
            WriteObject(message.Object, writer);
            writer.Ballot(message.Ballot);
        }, static (ref reader, from) => new(from, ReadObject(ref reader), reader.Ballot()));
    }

    private static void RegisterPhase2(WireRegistry registry)
    {
        registry.Register<Accepts>(WPaxosTags.Accepts, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.Round);
            WriteProposals(message.Proposals, writer);
            WritePlaces(message.Decided, writer);
        }, static (ref reader, from) =>
            new(from, reader.UInt64(), reader.VarInt(), ReadProposals(ref reader), ReadPlaces(ref reader)));
        registry.Register<Accepted>(WPaxosTags.Accepted, WPaxosRoles.Owners,
            static (message, writer) => WriteAnswer(message.Start, message.Round, message.Refused, writer),
            static (ref reader, from) => new(from, reader.UInt64(), reader.VarInt(), ReadRefused(ref reader)));
        registry.Register<DecidedUpTo>(WPaxosTags.DecidedUpTo, WPaxosRoles.Acceptor,
            static (message, writer) => WritePlaces(message.Places, writer),
            static (ref reader, from) => new(from, ReadPlaces(ref reader)));
        registry.Register<Decided>(WPaxosTags.Decided, WPaxosRoles.Acceptor,
            static (message, writer) => WriteProposals(message.Proposals, writer),
            static (ref reader, from) => new(from, ReadProposals(ref reader)));
    }

    public static void WriteAnswer(ulong start, long round, IReadOnlyList<Refused> refused, WireWriter writer)
    {
        writer.UInt64(start);
        writer.VarInt(round);
        WriteList(refused, writer, static (one, writer) =>
        {
            writer.VarInt(one.Index);
            WriteObject(one.Object, writer);
            writer.Ballot(one.Promised);
        });
    }

    public static Refused[] ReadRefused(ref WireReader reader) => ReadList(ref reader, MinPlaceBytes,
        static (ref reader) => new Refused(Number(ref reader, int.MaxValue), ReadObject(ref reader), reader.Ballot()));

    public static int SizeOf(IReadOnlyList<Proposal> proposals)
    {
        var size = 0;
        for (var index = 0; index < proposals.Count; index++)
        {
            size += proposals[index].Size;
        }

        return size;
    }

    public static int SizeOf(IReadOnlyList<Place> places)
    {
        var size = 0;
        for (var index = 0; index < places.Count; index++)
        {
            size += SizeOf(places[index]);
        }

        return size;
    }

    /// <summary>The number of parts from that index on that fit into a message; at least one.</summary>
    /// <param name="max">The maximum number of parts.</param>
    /// <param name="room">The available bytes.</param>
    public static int CountFitting<T>(IReadOnlyList<T> parts, int from, int max, int room, Func<T, int> size)
    {
        var to = from;
        while (to < parts.Count && to - from < max && (to == from || size(parts[to]) <= room))
        {
            room -= size(parts[to]);
            to++;
        }

        return to - from;
    }

    public static int SizeOf(Place place) => 20 + place.Object.Length;

    public static int SizeOf(IReadOnlyList<Refused> refused) =>
        refused.Count == 0 ? 0 : refused.Sum(static one => 20 + one.Object.Length);
}
