using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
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

    [Theory]
    [InlineData("put", "k")]
    [InlineData("then", "k")]
    [InlineData("then", "other")]
    [InlineData("then", "deleted")]
    [InlineData("else", "other")]
    public async Task A_late_first_put_fails_and_leaves_the_keys_of_a_successor(string form, string taken)
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        StoreOperation[] writes =
            [PutOf("k", lease), new Put("other", "old"), new DeleteRange(KeyRange.Of("deleted"))];
        var isFirst = true;
        _client.Network = (command, execute) =>
        {
            if (IsPutOf("k", command) && isFirst)
            {
                isFirst = false;
                ((HeldLease)lease).Detach();
                Execute(new Put(taken, "successor"));
            }

            return DeliverAsync(command, execute);
        };

        var refused = await Assert.ThrowsAsync<StoreRefusedException>(() => form switch
        {
            "put" => Client.PutAsync(PutOf("k", lease)),
            "then" => Client.TransactIfAsync([], writes),
            _ => Client.TransactIfAsync([Condition.ModifiedAt("absent", 9)], [], writes),
        });

        Assert.Equal(StoreFault.NoSuchLease, refused.Fault);
        var entry = await Client.GetEntryAsync(taken);
        Assert.Equal(("successor", 0), (entry?.Text, entry?.Lease));
    }

    [Fact]
    public async Task A_first_put_replaces_a_competing_write_while_its_lease_is_held()
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        var competing = 2;
        _client.Network = (command, execute) =>
        {
            if (IsPutOf("k", command) && competing-- > 0)
            {
                Execute(new Put("k", "competitor"));
            }

            return DeliverAsync(command, execute);
        };

        var result = await Client.PutAsync(PutOf("k", lease) with { WantsPrevious = true });

        var entry = await Client.GetEntryAsync("k");
        Assert.Equal((lease.Id, result.Revision), (entry!.Lease, entry.ModRevision));
        Assert.Equal("competitor", result.Previous?.Text);
    }

    [Fact]
    public async Task A_first_put_fails_without_effect_if_its_read_gets_no_answer()
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        _client.Network = static (_, _) => Task.FromResult(UnsteadyClient.Silence);

        await Assert.ThrowsAsync<PaxiFailedException>(() => Client.PutAsync(PutOf("k", lease)));

        Assert.DoesNotContain(_client.Sent, static command => IsPutOf("k", command));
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
            !IsPutOf("k", command) || command is Conditional { When.Count: > 1 } || other == Outcome.Done
                ? DeliverAsync(command, execute)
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

    private static bool IsPutOf(string key, Command command) => command switch
    {
        Put put => put.Key == key && !KeyLeases.IsRenewal(put),
        Conditional conditional => conditional.Then.Concat(conditional.Else).Any(part => IsPutOf(key, part)),
        _ => false,
    };

    /// <returns>The command as it was sent. It has not been executed.</returns>
    private async Task<Command> PutWithoutAnswerAsync(Put put)
    {
        _client.Network = (command, execute) =>
            IsPutOf(put.Key, command) ? Task.FromResult(UnsteadyClient.Silence) : DeliverAsync(command, execute);
        await Assert.ThrowsAsync<PaxiUnknownOutcomeException>(() => Client.PutAsync(put));
        _client.Network = DeliverAsync;
        return _client.Sent.Last(command => IsPutOf(put.Key, command));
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
