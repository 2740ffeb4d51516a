using System.Buffers;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>Snapshots of the learner that meet another one, or a state machine of the user's own.</summary>
public sealed class LearnerSnapshotTests()
    : RoleSpec(PaxosRoles.Learner, "snapshot.every-slots = 4, snapshot.chunk-bytes = 64, retransmit-interval = 100ms", adjust: static context => context with { StateMachine = static () => new Reluctant() })
{
    private static readonly Ballot s_leader = Ballot(1, Second);
    private int _executed;

    /// <summary>A candidate may need what its log lacks while a snapshot is on its way to the disk anyway.</summary>
    [Fact]
    public void A_snapshot_that_covers_a_gap_in_the_log_replaces_one_that_is_being_written()
    {
        Node.Disk.Stall(TimeSpan.FromMilliseconds(50));
        Execute(5);
        Tell(LogBehind.Instance);
        Assert.True(Assert.Single(Told<Installing>()).IsUnderWay);
        Advance(200);
        Assert.Equal(5, Told<SnapshotDurable>()[^1].Slot);
        Assert.False(Assert.Single(Told<Installing>()).IsUnderWay);
    }

    /// <summary>The log reaches back to an older snapshot then, so the newest one did not make up for what it lacks.</summary>
    [Fact]
    public void A_gap_in_the_log_causes_a_snapshot_even_while_a_peer_downloads_an_older_one()
    {
        Execute(4);
        Advance(200);
        Receive(new SnapshotRequest(Third, 0, 0));
        Execute(8);
        Advance(200);
        Assert.Equal([4L, 4L], Told<SnapshotDurable>().Select(static durable => durable.Slot));
        Tell(LogBehind.Instance);
        Advance(200);
        Assert.Equal(8, Assert.Single(Told<SnapshotDurable>()).Slot);
        Assert.Equal([true, false], Told<Installing>().Select(static installing => installing.IsUnderWay));
    }

    /// <summary>Whoever downloads slower than clients write would keep the log for ever, and it must have room for votes.</summary>
    [Fact]
    public void A_snapshot_stays_for_others_for_a_bounded_number_of_further_ones()
    {
        var neededFrom = new List<long>();
        for (var slot = 4; neededFrom.Count < 20; slot += 4)
        {
            Execute(slot);
            Advance(200);
            Receive(new SnapshotRequest(Third, 4, 0));
            neededFrom.AddRange(Told<SnapshotDurable>().Select(static durable => durable.Slot));
        }

        Assert.Equal(4, neededFrom[10]);
        Assert.NotEqual(4, neededFrom[^1]);
    }

    /// <summary>A state machine is asked for about so many bytes, and may write fewer.</summary>
    [Fact]
    public void A_snapshot_of_short_parts_is_handed_out_as_a_whole()
    {
        Execute(4);
        Advance(200);
        Assert.Equal(4, Assert.Single(Told<SnapshotDurable>()).Slot);
        Receive(new SnapshotRequest(Third, 0, 0));
        var first = Assert.Single(Sent<SnapshotChunk>(Third));
        var download = new SnapshotDownload(first);
        var taken = new ArrayBufferWriter<byte>();
        Take(first);
        while (!download.IsComplete)
        {
            download.Durable = download.Taken;
            var due = download.Due().ToArray();
            Assert.NotEmpty(due);
            foreach (var offset in due)
            {
                Receive(new SnapshotRequest(Third, download.Slot, offset));
                Take(Assert.Single(Sent<SnapshotChunk>(Third)));
            }
        }

        var state = new ReplicatedState(new KeyValueStore(), new SessionLimits());
        state.Restore(taken.WrittenMemory);

        void Take(SnapshotChunk chunk)
        {
            Assert.True(download.IsValid(chunk), $"{chunk.Bytes.Length} bytes at {chunk.Offset} of {chunk.Length}");
            foreach (var part in download.Take(chunk))
            {
                taken.Write(part.Span);
            }
        }
    }

    private void Execute(int last)
    {
        while (_executed < last)
        {
            var slot = ++_executed;
            Tell(new Learn(slot, s_leader, slot == 1 ? Block(1, ReadOnlyMemory<byte>.Empty) : Block(slot, Body(new Set($"key {slot % 10}", Encoding.UTF8.GetBytes($"{slot}".PadRight(50, '.')))))));
        }
    }

    private static Batch Block(long sequence, ReadOnlyMemory<byte> body) => BatchWriter.Block(1, sequence, [(sequence, body)]);

    private static ReadOnlyMemory<byte> Body(Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return writer.ToArray();
    }

    /// <summary>A key-value store that writes at most a quarter of what it is asked for.</summary>
    private sealed class Reluctant : IPartedStateMachine
    {
        private readonly KeyValueStore _store = new();

        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result) => _store.Execute(command, result);

        public bool IsReadOnly(ReadOnlySpan<byte> command) => _store.IsReadOnly(command);

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => _store.Conflicts(left, right);

        public void WriteSnapshot(IBufferWriter<byte> snapshot) => _store.WriteSnapshot(snapshot);

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => _store.ReadSnapshot(snapshot);

        public ISnapshotTarget BeginRestore() => _store.BeginRestore();

        public ISnapshotParts BeginSnapshot() => new Few(_store.BeginSnapshot());

        private sealed class Few(ISnapshotParts parts) : ISnapshotParts
        {
            private readonly ArrayBufferWriter<byte> _made = new();
            private int _written;
            private bool _hasMore = true;

            public bool Write(IBufferWriter<byte> part, int bytes)
            {
                while (_hasMore && _made.WrittenCount == _written)
                {
                    _hasMore = parts.Write(_made, bytes);
                }

                var next = _made.WrittenSpan[_written..];
                next = next[..Math.Min(next.Length, Math.Max(1, bytes / 4))];
                part.Write(next);
                _written += next.Length;
                return _hasMore || _written < _made.WrittenCount;
            }

            public void Dispose() => parts.Dispose();
        }
    }
}
