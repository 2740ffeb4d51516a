using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Detector;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Links;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.PaxosGroups;
using Xunit;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Protocols.Tests.Wire;

/// <summary>The largest message of each kind of the kernel, of Multi-Paxos and of its groups fits a frame.</summary>
public sealed class FrameTests : IDisposable
{
    /// <summary>What Akka writes around a message, its paths above all, takes some hundred bytes.</summary>
    private const int AroundBytes = 64 << 10;

    private static readonly ReplicaId s_from = new(ushort.MaxValue, ushort.MaxValue);
    private static readonly Ballot s_ballot = new(uint.MaxValue, s_from);
    private static readonly Batch s_largest = BatchWriter.Block(
        ulong.MaxValue, long.MaxValue, [(long.MaxValue, new byte[BatchReader.MaxCommandBytes])]);

    private readonly ActorSystem _system = ActorSystem.Create("frames", Reference.Whole);

    public FrameTests() => WireExtension.Attach(_system, WireRegistry.Of(ProtocolList.Find("paxos_groups")));

    public void Dispose() => _system.Terminate().GetAwaiter().GetResult();

    [Fact]
    public void The_largest_of_each_kind_fits_a_frame()
    {
        Assert.InRange(s_largest.Payload.Length, BatchReader.MaxCommandBytes, BatchReader.MaxBlockBytes);
        var replies = Replies();
        Fits(new ClientRequests(ulong.MaxValue, long.MaxValue, ReadMode.Log, s_largest));
        Fits(replies);
        foreach (var message in new IWireMessage[]
        {
            new Forward(s_from, byte.MaxValue, ulong.MaxValue, long.MaxValue, ReadMode.Log, s_largest),
            new ForwardBatch(s_from, byte.MaxValue, s_largest),
            new ForwardReplies(replies),
            new EpochPromise(s_from, long.MaxValue, s_ballot, s_ballot, Joint()),
            Grouped(new Accept(s_from, s_ballot, long.MaxValue, long.MaxValue, s_largest)),
            Grouped(new Promise(s_from, s_ballot, long.MaxValue, true, long.MaxValue, long.MaxValue, Chunk())),
            Grouped(new CatchUpEntries(s_from, long.MaxValue, long.MaxValue, Chunk())),
            Grouped(new SnapshotChunk(s_from, long.MaxValue, s_ballot, long.MaxValue, long.MaxValue,
                new byte[SnapshotHeader.HashBytes], new byte[LargestSnapshotChunk()])),
        })
        {
            Fits(new Envelope(s_from, uint.MaxValue, [message]) { Epoch = long.MaxValue });
        }
    }

    /// <summary>
    /// The links cut by the messages' own hints. Of the smallest messages the hint tells less than they take.
    /// </summary>
    [Fact]
    public void An_envelope_full_of_the_smallest_messages_fits_a_frame()
    {
        foreach (var message in new IWireMessage[]
        {
            Grouped(new Heartbeat(s_from, s_ballot, long.MaxValue)),
            new ForwardInterrupted(new ClientInterrupted(ulong.MaxValue)),
            new GroupLed(s_from, byte.MaxValue, s_ballot),
            Grouped(new Accepted(s_from, s_ballot, long.MaxValue)),
            Grouped(new Confirmed(s_from, s_ballot, long.MaxValue)),
            Grouped(new Commit(s_from, s_ballot, long.MaxValue, long.MaxValue)),
            Grouped(new SyncAnswer(s_from, long.MaxValue, long.MaxValue, s_ballot)),
            Grouped(new Accept(s_from, s_ballot, long.MaxValue, long.MaxValue, Batch.NoOp)),
        })
        {
            var count = FrameSize.EnvelopeBytes / message.SizeHint;
            Fits(new Envelope(s_from, uint.MaxValue, [.. Enumerable.Repeat(message, count)]));
        }
    }

    private void Fits(object message)
    {
        var bytes = _system.Serialization.FindSerializerFor(message).ToBinary(message).Length;
        var type = ((message as Envelope)?.Messages[0] ?? message).GetType();
        Assert.True(bytes <= SystemConfiguration.MaxFrameBytes - AroundBytes, $"{type.Name} takes {bytes} bytes");
    }

    private static Grouped Grouped(IWireMessage message) => new(byte.MaxValue, message);

    private static ClientReplies Replies()
    {
        var results = new ResultBlocks(1);
        results.Begin(ulong.MaxValue);
        const int Longest = ResultBlocks.MaxStoreReadBytes;
        results.Add(long.MaxValue, CommandStatus.Done, new byte[Longest], Longest);
        var block = Assert.Single(results.ToBlocks());
        return new ClientReplies(
            block.Session, s_from, long.MaxValue, s_ballot, long.MaxValue, block.Count, block.Results);
    }

    private static Epoch Joint()
    {
        ReplicaId[] voters = [.. Enumerable.Range(1, 2 * VoteSet.MaxMembers).Select(
            node => new ReplicaId(ushort.MaxValue, (ushort)(ushort.MaxValue - node)))];
        return new Epoch(long.MaxValue, [.. voters[..VoteSet.MaxMembers]], [.. voters[VoteSet.MaxMembers..]]);
    }

    /// <summary>
    /// As an acceptor cuts it: as many of the smallest as there may be, and behind them one of the largest.
    /// </summary>
    private static List<LogEntry> Chunk()
    {
        var entries = new List<LogEntry>();
        for (var size = 0; size < LogKeeper.ChunkBytes;)
        {
            var entry = new LogEntry(long.MaxValue, s_ballot, Batch.NoOp);
            entry = size + entry.Size < LogKeeper.ChunkBytes ? entry : entry with { Batch = s_largest };
            entries.Add(entry);
            size += entry.Size;
        }

        return entries;
    }

    private static int LargestSnapshotChunk()
    {
        static PaxosOptions With(string size) =>
            PaxosOptions.Create(Reference.Section(ConfigurationFactory.ParseString($"snapshot.chunk-bytes = {size}")));

        Assert.Throws<ArgumentException>(() => With("1048577b"));
        return With("1m").ChunkBytes;
    }
}
