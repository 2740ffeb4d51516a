using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.StateMachines;

public sealed class ExpiringResultsTests
{
    private static readonly ObjectKey s_key = new("k");

    private readonly KeyValueStore _store = new();
    private readonly ReplicatedObjects _states;

    public ExpiringResultsTests() => _states = new ReplicatedObjects(_store, new SessionLimits());

    [Theory]
    [InlineData(10)]
    [InlineData(100_000)]
    public void A_result_expires_at_the_second_visit_and_its_command_is_not_executed_again(int bytes)
    {
        var mark = new ResultMark();
        Execute(1, 1, new Set("k", new byte[bytes]));
        Execute(2, 1, new Delete("k"));
        Assert.InRange(_store.HeldBytes, bytes, bytes + 50);
        _states.ExpireResults(s_key, mark);
        Assert.Equal(CommandStatus.Done, Execute(2, 1, new Delete("k")));

        Execute(3, 1, new Set("k", "first"u8.ToArray()));
        Execute(3, 2, new Set("k", "second"u8.ToArray()));
        _states.ExpireResults(s_key, mark);
        Assert.Equal(CommandStatus.ResultDropped, Execute(2, 1, new Delete("k")));
        Assert.Equal(CommandStatus.Done, Execute(3, 2, new Set("k", "second"u8.ToArray())));
        Assert.Equal(1, _store.Count);
        Assert.Equal(2 + "first".Length, mark.KeptBytes);
    }

    [Fact]
    public void A_deleted_key_keeps_its_name_and_a_few_bytes_for_each_client()
    {
        var absent = State();
        Execute(1, 1, new Set("k", new byte[100_000]));
        Execute(1, 2, new Delete("k"), lowest: 2);
        _states.ExpireResults(s_key, new ResultMark { CoversAll = true });
        Assert.Equal(s_key.Length + 2 + 13, _store.HeldBytes);
        _states.ReadObject(s_key, absent);
        Assert.Equal(0, _store.HeldBytes);
    }

    [Fact]
    public void A_damaged_state_stays_damaged()
    {
        Execute(1, 1, new Set("k", new byte[100]));
        Execute(1, 2, new Set("k", new byte[100]));
        var state = State();
        state[^10] ^= 1;
        var expired = _states.ExpireResults(state, new ResultMark { CoversAll = true });
        Assert.InRange(expired.Length, 0, state.Length - 100);
        Assert.Throws<WireFormatException>(() => _states.ReadObject(s_key, expired));
    }

    private CommandStatus Execute(ulong session, long sequence, Command command, long lowest = 1)
    {
        var results = new ResultBlocks(1);
        _states.Execute([s_key], BatchWriter.Block(session, lowest, [(sequence, command.Encode())]), results);
        return results.ToBlocks().Decode().Single().Status;
    }

    private byte[] State()
    {
        var writer = new WireWriter();
        _states.WriteObject(s_key, writer.Buffer);
        return writer.ToArray();
    }
}
