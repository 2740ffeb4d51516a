using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>A long snapshot while clients write much.</summary>
[Trait("Category", "medium")]
public sealed class SnapshotPaceTests() : RoleSpec(PaxosRoles.Learner, $"snapshot {{ every-slots = {Keys + 1}, every-bytes = 1g }}")
{
    private const int Keys = 100;
    private const int PartsOfAValue = 4;

    private int _executed;

    [Fact]
    public void It_is_written_twice_as_fast_as_the_log_and_opens_whole()
    {
        Execute(ReadOnlyMemory<byte>.Empty);
        for (var key = 0; key < Keys; key++)
        {
            Write(key);
        }

        while (Node.Store.Read(SnapshotJournal.SnapshotTable, Array.Empty<byte>()).Skip(65 * PartsOfAValue).FirstOrDefault().Key is null)
        {
            Advance(10);
        }

        var writes = 0;
        for (; Told<SnapshotDurable>().Count == 0; writes++)
        {
            Write(writes);
            Advance(1);
        }

        Assert.InRange(writes, 1, ((Keys - 65) / 2) + 5);
        CrashAndStart();
        Assert.Equal($"{Keys + 1}", Status("snapshot"));
    }

    private void Write(int key)
    {
        var value = new byte[KeyValueStore.MaxValueBytes];
        value.AsSpan().Fill((byte)key);
        var writer = new WireWriter();
        KeyValueCodec.Write(new Set($"key {key}", value), writer);
        Execute(writer.WrittenMemory);
    }

    private void Execute(ReadOnlyMemory<byte> command)
    {
        var slot = ++_executed;
        Tell(new Learn(slot, Ballot(1, Second), BatchWriter.Block(1, slot, [(slot, command)])));
    }
}
