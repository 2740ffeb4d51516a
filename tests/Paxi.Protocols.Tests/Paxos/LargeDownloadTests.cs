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

/// <summary>A learner downloads 10 MiB; each of its two peers has a snapshot of another slot.</summary>
[Trait("Category", "medium")]
public sealed class LargeDownloadTests() : RoleSpec(PaxosRoles.Learner, "snapshot.every-bytes = 1")
{
    private const int PartBytes = 256 << 10;
    private const int Half = 5 << 20;

    private static readonly Ballot s_leader = Ballot(1, Second);
    private static readonly ReadOnlyMemory<byte> s_snapshot = Snapshot();
    private static readonly byte[] s_hash = SHA256.HashData(s_snapshot.Span);

    private int _parts;

    [Theory]
    [InlineData(1_000)]
    [InlineData(5_000)]
    [InlineData(9_000)]
    public void It_goes_on_where_it_was_after_an_outage(int milliseconds)
    {
        Begin();
        Serve(0, milliseconds);
        Serve(int.MaxValue, 3_000, Second, Third);
        Assert.Equal("20", Status("snapshot"));
        Assert.InRange(_parts, 41, 41 + SnapshotDownload.Window);
    }

    [Fact]
    public void Another_replica_takes_the_place_of_one_that_is_gone()
    {
        Begin();
        Serve(int.MaxValue, 9_000, Third);
        Assert.Equal("30", Status("snapshot"));
    }

    /// <summary>The sender's next one is due when the log has a quarter of this one: after the third value.</summary>
    [Fact]
    public void The_next_snapshot_is_not_made_at_the_slot_of_the_sender_s_next()
    {
        Begin();
        Serve(int.MaxValue, 1_000, Second);
        for (var slot = 21; slot <= 23; slot++)
        {
            Tell(new Learn(slot, s_leader, Write(slot)));
            Advance(200);
        }

        Assert.InRange(long.Parse(Status("snapshot")!), 21, 22);
    }

    private static Batch Write(int number)
    {
        var body = new WireWriter();
        KeyValueCodec.Write(new Set($"{number}", new byte[1 << 20]), body);
        return BatchWriter.Block(1, number, [(number, body.ToArray())]);
    }

    private static ReadOnlyMemory<byte> Snapshot()
    {
        var state = new ReplicatedState(new KeyValueStore(), new SessionLimits { OpensByUse = true });
        for (var number = 1; number <= 10; number++)
        {
            state.Execute(Write(number), wantsResults: false);
        }

        return state.Snapshot();
    }

    private void Begin()
    {
        Tell(new CommitSeen(20, Second));
        Receive(new CatchUpEntries(Second, 20, 20, []));
        Serve(Half, 100, Second);
    }

    /// <summary>For so long those replicas answer the questions for parts below that offset.</summary>
    private void Serve(int below, int milliseconds, params ReplicaId[] replicas)
    {
        for (var passed = 0; passed < milliseconds; passed += 10)
        {
            foreach (var (from, slot) in new[] { (Second, 20), (Third, 30) })
            {
                foreach (var request in Sent<SnapshotRequest>(from).Where(_ => replicas.Contains(from)))
                {
                    var offset = request.Slot == slot ? (int)request.Offset : 0;
                    if (offset < below)
                    {
                        _parts++;
                        var part = s_snapshot.Slice(offset, Math.Min(PartBytes, s_snapshot.Length - offset));
                        Receive(new SnapshotChunk(from, slot, s_leader, offset, s_snapshot.Length, s_hash, part));
                    }
                }
            }

            Advance(10);
        }
    }
}
