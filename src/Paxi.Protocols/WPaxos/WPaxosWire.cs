using Paxi.Actors.Configuration;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The binary forms of the messages: here the list of them, in a file for each role the ones that it takes. The sender is not written: the envelope has it.</summary>
internal static partial class WPaxosWire
{
    /// <summary>How many digests a table of objects has: <see cref="TableDigests"/>.</summary>
    public const int Buckets = 256;

    /// <summary>
    /// The most bytes of what cannot be divided among messages: a proposal, or the state of an object with what ties it. The rest of a frame is for what a message has besides, and for the headers of the
    /// network.
    /// </summary>
    public const int LargestPart = SystemConfiguration.MaxFrameBytes - (16 << 10);

    private const byte FirstTag = 64;

    /// <summary>The fewest bytes of a place: an empty object, a ballot, a slot.</summary>
    private const int LeastPlace = 10;

    /// <summary>The fewest bytes of a proposal: a place, a no-op, no share.</summary>
    private const int LeastProposal = LeastPlace + 4;

    public static void Register(WireRegistry registry)
    {
        registry.Register(FirstTag, WPaxosRoles.Acceptor, WritePrepare, ReadPrepare);
        registry.Register(FirstTag + 1, WPaxosRoles.Owners, WritePromise, ReadPromise);
        registry.Register(FirstTag + 2, WPaxosRoles.Owners, WriteReject, ReadReject);
        registry.Register(FirstTag + 3, WPaxosRoles.Acceptor, WriteAccepts, ReadAccepts);
        registry.Register(FirstTag + 4, WPaxosRoles.Owners, WriteAccepted, ReadAccepted);
        registry.Register(FirstTag + 5, WPaxosRoles.Acceptor, WriteDecidedUpTo, ReadDecidedUpTo);
        registry.Register(FirstTag + 6, WPaxosRoles.Acceptor, WriteDecided, ReadDecided);
        registry.Register(FirstTag + 7, WPaxosRoles.Learner, WriteStateRequest, ReadStateRequest);
        registry.Register(FirstTag + 8, WPaxosRoles.Learner, WriteObjectState, ReadObjectState);
        registry.Register(FirstTag + 9, WPaxosRoles.Peers, WriteBeat, ReadBeat);
        registry.Register(FirstTag + 10, WPaxosRoles.Learner, WriteTableRequest, ReadTableRequest);
        registry.Register(FirstTag + 11, WPaxosRoles.Learner, WriteTableDigests, ReadTableDigests);
        registry.Register(FirstTag + 12, WPaxosRoles.Learner, WriteTableEntries, ReadTableEntries);
        registry.Register(FirstTag + 13, WPaxosRoles.Owners, WriteHandover, ReadHandover);
        registry.Register(FirstTag + 14, WPaxosRoles.Acceptor, WriteConfirm, ReadConfirm);
        registry.Register(FirstTag + 15, WPaxosRoles.Owners, WriteConfirmed, ReadConfirmed);
        registry.Register<NoQuorum>(FirstTag + 22, WPaxosRoles.Peers, static (message, writer) => writer.Bool(message.HearsYou),
            static (ref reader, from) => new(from, reader.Bool()));
        registry.Register(FirstTag + 20, WPaxosRoles.Acceptor, WriteHoldingsRequest, ReadHoldingsRequest);
        registry.Register(FirstTag + 21, WPaxosRoles.Sync, WriteHoldings, ReadHoldings);
    }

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

    /// <summary>How many of these, from that one on, go into a message: as many as there is room for, and at least one.</summary>
    /// <param name="most">Of them.</param>
    /// <param name="room">In bytes.</param>
    public static int CountFitting<T>(IReadOnlyList<T> parts, int from, int most, int room, Func<T, int> size)
    {
        var to = from;
        while (to < parts.Count && to - from < most && (to == from || size(parts[to]) <= room))
        {
            room -= size(parts[to]);
            to++;
        }

        return to - from;
    }

    public static int SizeOf(Place place) => 20 + place.Object.Length;

    public static int SizeOf(IReadOnlyList<Refused> refused)
    {
        const int Rest = 20;
        var size = 0;
        for (var index = 0; index < refused.Count; index++)
        {
            size += Rest + refused[index].Object.Length;
        }

        return size;
    }
}
