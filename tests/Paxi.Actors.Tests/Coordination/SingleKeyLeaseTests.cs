using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Client.Sessions;
using Paxi.Client.WatchesAndLeases;
using Paxi.Core.Commands;
using Xunit;

namespace Paxi.Actors.Tests.Coordination;

/// <summary>The client's leases on a store in which each key has its own log. Only the test moves the clock.</summary>
public sealed class SingleKeyLeaseTests : IDisposable
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private static readonly Reply NoOrder =
        Replies.Failed("no order") with { Store = new StoreRefusal(StoreFault.NoOrder, 0) };

    private readonly KeyValueStore _store = new();
    private readonly UnsteadyClient _client = new();

    public SingleKeyLeaseTests()
    {
        _store.OrderEachObject();
        _client.Network = DeliverAsync;
    }

    private IPaxiClient Client => _client.Client;

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task A_put_does_not_undo_a_revocation()
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        await Client.PutAsync(PutOf("k", lease));
        await Client.PutAsync(PutOf("k", lease));
        Execute(KeyLeases.Revocation("k", lease.Id));

        var refused = await Assert.ThrowsAsync<StoreRefusedException>(() => Client.PutAsync(PutOf("k", lease)));
        Assert.Equal(StoreFault.NoSuchLease, refused.Fault);
        Assert.Null(await Client.GetEntryAsync("k"));
    }

    [Fact]
    public async Task A_late_second_put_does_not_overwrite_a_successor()
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        await Client.PutAsync(PutOf("k", lease));
        var late = await PutWithoutAnswerAsync(PutOf("k", lease));
        await lease.DisposeAsync();
        var successor = await Client.GrantLeaseAsync(TimeToLive);
        await Client.PutAsync(PutOf("k", successor));

        Execute(late);
        Assert.Equal(successor.Id, (await Client.GetEntryAsync("k"))!.Lease);
    }

    [Fact]
    public async Task After_a_put_of_unknown_outcome_a_renewal_shows_that_the_key_is_written()
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        await RenewAsync(lease);
        var late = await PutWithoutAnswerAsync(PutOf("k", lease));
        await RenewAsync(lease);
        Execute(late);
        await RenewAsync(lease);
        Assert.False(lease.Lost.IsCancellationRequested);

        Execute(new Delete("k"));
        await RenewAsync(lease);
        Assert.True(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_put_that_was_not_executed_leaves_the_lease_free_for_another_key()
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        Execute(new Put("taken", default));
        Assert.False((await Client.TransactIfAsync([Condition.Absent("taken")], [PutOf("taken", lease)])).Succeeded);
        await Assert.ThrowsAsync<StoreRefusedException>(
            () => Client.PutAsync(PutOf("absent", lease) with { KeepsValue = true }));
        await Assert.ThrowsAsync<StoreRefusedException>(
            () => Client.TransactIfAsync([], [PutOf("one", lease), PutOf("two", lease)]));

        await Client.PutAsync(PutOf("free", lease));
        Assert.Equal(lease.Id, (await Client.GetEntryAsync("free"))!.Lease);
    }

    [Theory]
    [InlineData(Outcome.Done)]
    [InlineData(Outcome.Unknown)]
    [InlineData(null)]
    public async Task A_lease_keeps_its_key_while_another_put_is_done_or_in_doubt_or_pending(Outcome? other)
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        var answer = new TaskCompletionSource<Reply>();
        _client.Network = (command, execute) =>
            command is not Put { Key: "k" } || other == Outcome.Done ? DeliverAsync(command, execute)
            : other is null ? answer.Task
            : Task.FromResult(UnsteadyClient.Silence);
        var put = Record.ExceptionAsync(() => Client.PutAsync(PutOf("k", lease)));
        await (other is null ? Task.CompletedTask : put);
        Assert.False((await Client.TransactIfAsync([Condition.ModifiedAt("k", 99)], [PutOf("k", lease)])).Succeeded);

        var refused = await Assert.ThrowsAsync<StoreRefusedException>(() => Client.PutAsync(PutOf("other", lease)));
        Assert.Contains("a lease has one key", refused.Message, StringComparison.Ordinal);
        answer.SetResult(UnsteadyClient.Silence);
        await put;
    }

    private static Put PutOf(string key, ILease lease) => new(key, default) { Lease = lease.Id };

    /// <returns>The command as it was sent. It has not been executed.</returns>
    private async Task<Command> PutWithoutAnswerAsync(Put put)
    {
        _client.Network = static (_, _) => Task.FromResult(UnsteadyClient.Silence);
        await Assert.ThrowsAsync<PaxiUnknownOutcomeException>(() => Client.PutAsync(put));
        _client.Network = DeliverAsync;
        return _client.Sent.OfType<Put>().Last();
    }

    /// <summary>Ends when the client has acted on the result of the next renewal.</summary>
    private Task RenewAsync(ILease lease)
    {
        var held = (HeldLease)lease;
        var lostAt = held.LostAt;
        _client.Clock.Advance(4);
        return UnsteadyClient.UntilAsync(() => held.LostAt != lostAt || held.Lost.IsCancellationRequested);
    }

    private Task<Reply> DeliverAsync(Command command, Func<Reply> _) =>
        Task.FromResult(command is GrantLease or GetStoreStatus ? NoOrder : Execute(command));

    private Reply Execute(Command command)
    {
        var (body, result) = (new WireWriter(), new WireWriter());
        try
        {
            KeyValueCodec.Write(command, body);
            lock (_store)
            {
                _store.Execute(StoreBodies.Keyed(body.WrittenSpan), result);
            }

            return KeyValueCodec.ReadResult(command, result.ToArray());
        }
        catch (InvalidCommandException fault)
        {
            return Replies.Unsendable(command, fault);
        }
    }
}
