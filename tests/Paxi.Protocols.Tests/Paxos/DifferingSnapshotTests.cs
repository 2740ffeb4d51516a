using System.Security.Cryptography;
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

/// <summary>Both peers of a learner have a snapshot of the same slot, with different bytes.</summary>
[Trait("Category", "medium")]
public sealed class DifferingSnapshotTests() : RoleSpec(PaxosRoles.Learner, "retransmit-interval = 100ms")
{
    private const int Slot = 20;
    private const int Parts = 8;

    private readonly Dictionary<ReplicaId, (ReadOnlyMemory<byte> Bytes, byte[] Hash)> _snapshots = [];
    private int _partBytes;

    [Fact]
    public void The_answer_of_a_replica_that_is_no_longer_asked_is_ignored()
    {
        Begin(partBytes: 64);
        Advance(150);
        Assert.Single(Sent<SnapshotRequest>(Third));
        Answer(Second, 0);
        Answer(Third, 0);
        Serve(Second);
        AssertInstalled();
    }

    [Theory]
    [InlineData(64)]
    [InlineData(1 << 20)]
    public void The_download_restarts_with_the_next_replica_if_the_sender_is_gone(int partBytes)
    {
        BeginAndLoseSender(partBytes);
        Serve(Third);
        AssertInstalled();
        CrashAndStart();
        Assert.Equal($"{Slot}", Status("executed"));
    }

    [Fact]
    public void The_sender_of_a_large_download_is_asked_again_before_it_restarts()
    {
        BeginAndLoseSender(partBytes: 1 << 20);
        Answer(Third, Sent<SnapshotRequest>(Third)[0].Offset);
        Assert.Equal(5L << 20, Sent<SnapshotRequest>(Second).FirstOrDefault()?.Offset);
    }

    private void Begin(int partBytes)
    {
        _partBytes = partBytes;
        foreach (var (peer, parts) in new[] { (Second, Parts), (Third, Parts - 1) })
        {
            var state = new ReplicatedState(new KeyValueStore(), new SessionLimits { OpensByUse = true });
            for (var number = 1; number <= parts; number++)
            {
                var body = new WireWriter();
                KeyValueCodec.Write(new Set($"{number}", new byte[partBytes]), body);
                state.Execute(BatchWriter.Block(1, number, [(number, body.ToArray())]), wantsResults: false);
            }

            var bytes = state.Snapshot();
            _snapshots[peer] = (bytes, SHA256.HashData(bytes.Span));
        }

        Tell(new CommitSeen(Slot, Second));
        Receive(new CatchUpEntries(Second, Slot, Slot, []));
        Assert.Single(Sent<SnapshotRequest>(Second));
    }

    private void BeginAndLoseSender(int partBytes)
    {
        Begin(partBytes);
        for (var part = 0; part < 5; part++)
        {
            Answer(Second, part * partBytes);
        }

        for (var step = 0; step < 100 && !Status("catch_up")!.Contains($"from {Third}"); step++)
        {
            Advance(50);
        }

        Sent<SnapshotRequest>(Second);
    }

    private void Serve(ReplicaId peer)
    {
        for (var step = 0; step < 100; step++)
        {
            Sent<SnapshotRequest>(peer).ForEach(request => Answer(peer, request.Offset));
            Advance(50);
        }
    }

    private void Answer(ReplicaId peer, long asked)
    {
        var (bytes, hash) = _snapshots[peer];
        var offset = asked < bytes.Length ? (int)asked : 0;
        var part = bytes.Slice(offset, Math.Min(_partBytes, bytes.Length - offset));
        Receive(new SnapshotChunk(peer, Slot, Ballot(1, Second), offset, bytes.Length, hash, part));
    }

    private void AssertInstalled() => Assert.Equal(($"{Slot}", "0"), (Status("snapshot"), Status("refused")));
}
