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
    /// <summary>The number of hash buckets in a learner's table. See <see cref="TableDigests"/>.</summary>
    public const int Buckets = 256;

    /// <summary>
    /// The size limit in bytes for what cannot be split across messages: a proposal, or an object's state.
    /// The rest of a frame is reserved for the other fields of a message and the network headers.
    /// </summary>
    public const int MaxPartBytes = SystemConfiguration.MaxFrameBytes - (16 << 10);

    /// <summary>The minimum size of a place, whose object has an empty name.</summary>
    private const int MinPlaceBytes = 10;

    /// <summary>The minimum size of a proposal, which is a no-op without a share.</summary>
    private const int MinProposalBytes = MinPlaceBytes + 4;

    public static void Register(WireRegistry registry)
    {
        RegisterPhase1(registry);
        RegisterPhase2(registry);
        RegisterLeases(registry);
        RegisterCatchingUp(registry);
        RegisterRepair(registry);
        RegisterSync(registry);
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
        registry.Register<Claims>(WPaxosTags.Claims, WPaxosRoles.Owners, static (message, writer) =>
        {
            WriteList(message.RoundTripMilliseconds, writer, static (time, writer) => writer.UInt32(time));
            WriteList(message.Objects, writer, static (hash, writer) => writer.UInt64(hash));
        }, static (ref reader, from) => new(
            from,
            ReadList(ref reader, sizeof(uint), static (ref reader) => reader.UInt32()),
            ReadList(ref reader, sizeof(ulong), static (ref reader) => reader.UInt64())));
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
        registry.Register<Confirm>(WPaxosTags.Confirm, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.Round);
            WritePlaces(message.Places, writer);
        }, static (ref reader, from) => new(from, reader.UInt64(), reader.VarInt(), ReadPlaces(ref reader)));
        registry.Register<Confirmed>(WPaxosTags.Confirmed, WPaxosRoles.Owners,
            static (message, writer) => WriteAnswer(message.Start, message.Round, message.Refused, writer),
            static (ref reader, from) => new(from, reader.UInt64(), reader.VarInt(), ReadRefused(ref reader)));
    }

    private static void RegisterLeases(WireRegistry registry)
    {
        registry.Register<Renew>(WPaxosTags.Renew, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.SentAt.Ticks);
            writer.UInt64(message.Stream);
            writer.VarInt(message.Cursor);
        }, static (ref reader, from) =>
            new(from, reader.UInt64(), TimeSpan.FromTicks(reader.VarInt()), reader.UInt64(), reader.VarInt()));
        registry.Register<Renewed>(WPaxosTags.Renewed, WPaxosRoles.Owners, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.SentAt.Ticks);
            writer.UInt64(message.Stream);
            writer.VarInt(message.Cursor);
            WritePlaces(message.Lost, writer);
        }, static (ref reader, from) => new(from, reader.UInt64(), TimeSpan.FromTicks(reader.VarInt()),
            reader.UInt64(), reader.VarInt(), ReadPlaces(ref reader)));
        registry.Register<ReleaseLease>(WPaxosTags.ReleaseLease, WPaxosRoles.Acceptor,
            static (message, writer) => writer.UInt64(message.Start),
            static (ref reader, from) => new(from, reader.UInt64()));
    }

    private static void RegisterCatchingUp(WireRegistry registry)
    {
        registry.Register<StateRequest>(WPaxosTags.StateRequest, WPaxosRoles.Learner,
            static (message, writer) => WritePlaces(message.Places, writer),
            static (ref reader, from) => new(from, ReadPlaces(ref reader)));
        registry.Register(WPaxosTags.ObjectState, WPaxosRoles.Learner, WriteState, ReadState);
        registry.Register<PeerHeartbeat>(WPaxosTags.PeerHeartbeat, WPaxosRoles.Peers, static (message, writer) =>
        {
            writer.VarInt(message.Objects);
            writer.UInt64(message.Digest);
        }, static (ref reader, from) => new(from, reader.VarInt(), reader.UInt64()));
        registry.Register<NoQuorum>(WPaxosTags.NoQuorum, WPaxosRoles.Peers,
            static (message, writer) => writer.Bool(message.HearsYou),
            static (ref reader, from) => new(from, reader.Bool()));
        registry.Register<PartialHeartbeat>(WPaxosTags.PartialHeartbeat, WPaxosRoles.Peers, static (message, writer) =>
        {
            writer.VarInt(message.PeerHeartbeat.Objects);
            writer.UInt64(message.PeerHeartbeat.Digest);
            writer.UInt64(message.Reached.Bits);
        }, static (ref reader, from) => new(new(from, reader.VarInt(), reader.UInt64()), new(reader.UInt64())));
        registry.Register<HeartbeatDeferred>(WPaxosTags.HeartbeatDeferred, WPaxosRoles.Peers,
            static (message, writer) => writer.UInt32(message.Milliseconds),
            static (ref reader, from) => new(from, reader.UInt32()));
        registry.Register<StatePart>(WPaxosTags.StatePart, WPaxosRoles.Learner, static (message, writer) =>
        {
            WritePlace(message.Place, writer);
            writer.Bool(message.IsHeader);
            writer.Bytes(message.Bytes.Span);
        }, static (ref reader, from) => new(from, ReadPlace(ref reader), reader.Bool(), reader.Bytes()));
        registry.Register<Demand>(WPaxosTags.Demand, WPaxosRoles.Owners,
            static (message, writer) => writer.UInt32(message.PerSecond),
            static (ref reader, from) => new(from, reader.UInt32()));
        registry.Register<TableRequest>(WPaxosTags.TableRequest, WPaxosRoles.Learner, static (message, writer) =>
        {
            writer.VarInt(message.Bucket + 1);
            WriteObject(message.After, writer);
        }, static (ref reader, from) => new(from, Number(ref reader, Buckets) - 1, ReadObject(ref reader)));
        registry.Register<TableDigests>(WPaxosTags.TableDigests, WPaxosRoles.Learner,
            static (message, writer) =>
                WriteList(message.Buckets, writer, static (digest, writer) => writer.UInt64(digest)),
            static (ref reader, from) =>
                new(from, ReadList(ref reader, sizeof(ulong), static (ref reader) => reader.UInt64())));
        registry.Register<TableEntries>(WPaxosTags.TableEntries, WPaxosRoles.Learner, static (message, writer) =>
        {
            writer.VarInt(message.Bucket);
            writer.Bool(message.IsLast);
            WritePlaces(message.Places, writer);
        }, static (ref reader, from) =>
            new(from, Number(ref reader, Buckets - 1), reader.Bool(), ReadPlaces(ref reader)));
    }

    private static void RegisterRepair(WireRegistry registry)
    {
        registry.Register<Announced>(WPaxosTags.Announced, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.Round);
            writer.UInt64(message.Checksum);
            writer.Bool(message.HasCaughtUp);
            writer.Bool(message.HasSettled);
        }, static (ref reader, from) =>
            new(from, reader.UInt64(), reader.VarInt(), reader.UInt64(), reader.Bool(), reader.Bool()));
        registry.Register<RecentRequest>(WPaxosTags.RecentRequest, WPaxosRoles.Learner, static (message, writer) =>
        {
            writer.VarInt(message.Number);
            writer.UInt64(message.Owners.Bits);
            writer.VarInt(message.Milliseconds);
        }, static (ref reader, from) =>
            new(from, reader.VarInt(), new VoteSet(reader.UInt64()), Number(ref reader, int.MaxValue)));
        registry.Register<RecentSlots>(WPaxosTags.RecentSlots, WPaxosRoles.Peers, static (message, writer) =>
        {
            writer.VarInt(message.Number);
            writer.Bool(message.IsComplete);
            WritePlaces(message.Places, writer);
        }, static (ref reader, from) => new(from, reader.VarInt(), reader.Bool(), ReadPlaces(ref reader)));
    }

    private static void WriteAnswer(ulong start, long round, IReadOnlyList<Refused> refused, WireWriter writer)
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

    private static Refused[] ReadRefused(ref WireReader reader) => ReadList(ref reader, MinPlaceBytes,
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
