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

    /// <summary>False for a cluster whose upgrade is not finished.</summary>
    private bool _isStrict = true;
    private long _floor;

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
    [InlineData("put", "holds")]
    [InlineData("put", "holds before the upgrade")]
    [InlineData("put", "deletes")]
    [InlineData("then", "holds before the upgrade")]
    [InlineData("then", "deletes")]
    [InlineData("then", "is erased")]
    [InlineData("else", "holds before the upgrade")]
    [InlineData("else", "deletes")]
    [InlineData("nested", "deletes")]
    public async Task A_late_first_put_has_no_effect_after_a_successor(string form, string successor)
    {
        _isStrict = successor != "holds before the upgrade";
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        StoreOperation[] writes = [new Put("other", "old"), PutOf("k", lease), new DeleteRange(KeyRange.Of("kept"))];
        Execute(new Put("kept", default));
        BeforePuts("k", count: 1, () =>
        {
            ((HeldLease)lease).Detach();
            Execute(new Put("k", "successor"));
            if (successor is "deletes" or "is erased")
            {
                Execute(new Delete("k"));
            }

            if (successor == "is erased")
            {
                Erase("k");
            }
        });

        var refused = await Assert.ThrowsAsync<StoreRefusedException>(() => form switch
        {
            "put" => Client.PutAsync(PutOf("k", lease)),
            "then" => Client.TransactIfAsync([], writes),
            "else" => Client.TransactIfAsync([Condition.Present("absent")], [], writes),
            _ => Client.TransactIfAsync([], [new Conditional([], writes, [])]),
        });

        Assert.Equal(StoreFault.NoSuchLease, refused.Fault);
        Assert.Equal(0, (await Client.GetEntryAsync("k"))?.Lease ?? 0);
        Assert.Null(await Client.GetEntryAsync("other"));
        Assert.NotNull(await Client.GetEntryAsync("kept"));
    }

    [Fact]
    public async Task A_known_floor_does_not_hide_the_successor_of_a_key_below_it()
    {
        Execute(new Put("k", default));
        _floor = 100;
        await Client.PutAsync(PutOf("new", await Client.GrantLeaseAsync(TimeToLive)));
        var late = await PutWithoutAnswerAsync(PutOf("k", await Client.GrantLeaseAsync(TimeToLive)));
        Execute(new Delete("k"));

        Assert.Equal(Outcome.Failed, Execute(late).Outcome);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Disposing_stops_a_first_put_of_unknown_outcome_or_deletes_its_key(bool isLate)
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        var sent = await PutWithoutAnswerAsync(PutOf("k", lease));
        var early = isLate ? null : Execute(sent);

        await lease.DisposeAsync();

        Assert.Equal(isLate ? Outcome.Failed : Outcome.Done, (early ?? Execute(sent)).Outcome);
        Assert.Null(await Client.GetEntryAsync("k"));
    }

    [Fact]
    public async Task Disposing_does_not_touch_the_value_of_another_client()
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        await PutWithoutAnswerAsync(PutOf("k", lease));
        var written = Execute(new Put("k", "other")).Store!.Revision;

        await lease.DisposeAsync();

        Assert.Equal(written, (await Client.GetEntryAsync("k"))?.ModRevision);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_first_put_of_a_new_key_takes_one_command_beside_busy_keys(bool isStrict)
    {
        _isStrict = isStrict;
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        var busy = new Conditional([], [new Add("count", 1), new Put("last", "")], []);
        BeforePuts("k", int.MaxValue, () => Execute(busy));
        _client.Sent.Clear();

        var result = await Client.TransactIfAsync([], [new Put("last", "k"), PutOf("k", lease), new Add("count", 1)]);

        Assert.True(result is { Results: [PutResult, PutResult, AddResult { Value: 2 }] });
        Assert.Single(_client.Sent);
    }

    [Fact]
    public async Task A_refusal_reports_the_revision_of_a_deleted_key_and_the_floor_of_all_new_keys()
    {
        Execute(new Put("used", default));
        Execute(new Delete("used"));
        _floor = 100;

        Assert.Equal(2, await CountCommandsAsync("used"));
        Assert.Equal(1, await CountCommandsAsync("new"));
        _floor++;
        Assert.Equal(2, await CountCommandsAsync("newer"));

        async Task<int> CountCommandsAsync(string key)
        {
            var lease = await Client.GrantLeaseAsync(TimeToLive);
            _client.Sent.Clear();
            await Client.PutAsync(PutOf(key, lease));
            return _client.Sent.Count;
        }
    }

    [Fact]
    public async Task A_branch_without_a_first_put_has_no_guard()
    {
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        BeforePuts("k", int.MaxValue, () => Execute(new Put("k", "holder")));

        var result = await Client.TransactIfAsync(
            [Condition.Absent("k")], [PutOf("k", lease)], [new Scan(KeyRange.Of("k"))]);

        Assert.True(result is { Succeeded: false, Results: [ScanResult { Entries: [{ Text: "holder" }] }] });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_transaction_starts_many_leases_on_existing_keys(bool isStrict)
    {
        _isStrict = isStrict;
        List<Put> puts = [];
        for (var number = 0; number < 120; number++)
        {
            ExecuteWithoutRevisions(new Set($"k{number}", "old"));
            puts.Add(PutOf($"k{number}", await Client.GrantLeaseAsync(TimeToLive)));
        }

        Assert.True((await Client.TransactIfAsync([], puts)).Succeeded);

        Assert.Equal(puts[^1].Lease, (await Client.GetEntryAsync(puts[^1].Key))?.Lease);
    }

    [Fact]
    public async Task An_ended_lease_beside_a_first_put_is_reported_without_another_attempt()
    {
        var ended = await Client.GrantLeaseAsync(TimeToLive);
        await ended.DisposeAsync();
        var lease = await Client.GrantLeaseAsync(TimeToLive);

        var refused = await Assert.ThrowsAsync<StoreRefusedException>(
            () => Client.TransactIfAsync([], [PutOf("k", lease), PutOf("ended", ended)]));

        Assert.Contains("\"ended\" does not have the lease", refused.Message, StringComparison.Ordinal);
        Assert.Single(_client.Sent, static command => IsPutOf("k", command));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_first_put_replaces_a_competing_write_while_its_lease_is_held(bool isStrict)
    {
        _isStrict = isStrict;
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        BeforePuts("k", count: 2, () => Execute(new Put("k", "competitor")));

        var result = await Client.PutAsync(PutOf("k", lease) with { WantsPrevious = true });

        var entry = await Client.GetEntryAsync("k");
        Assert.Equal((lease.Id, result.Revision), (entry!.Lease, entry.ModRevision));
        Assert.Equal("competitor", result.Previous?.Text);
    }

    [Fact]
    public async Task A_first_put_fails_without_effect_if_its_read_gets_no_answer()
    {
        _isStrict = false;
        Execute(new Put("k", "other"));
        var lease = await Client.GrantLeaseAsync(TimeToLive);
        _client.Network = (command, execute) =>
            command is Scan ? Task.FromResult(UnsteadyClient.Silence) : DeliverAsync(command, execute);

        await Assert.ThrowsAsync<PaxiFailedException>(() => Client.PutAsync(PutOf("k", lease)));

        Assert.True(Execute(new Scan(KeyRange.Of("k"))).Store is ScanResult { Entries: [{ Text: "other" }] });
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
            !IsPutOf("k", command) || command is Conditional { When: [{ Number: 99 }] } || other == Outcome.Done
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
        Put put => put.Key == key && !KeyLeases.IsRenewal(put) && !KeyLeases.IsAbandonment(put),
        Conditional conditional => conditional.Then.Concat(conditional.Else).Any(part => IsPutOf(key, part)),
        _ => false,
    };

    /// <summary>Runs an action of another client before each of the next puts of the key arrives.</summary>
    private void BeforePuts(string key, int count, Action action) => _client.Network = (command, execute) =>
    {
        if (IsPutOf(key, command) && count-- > 0)
        {
            action();
        }

        return DeliverAsync(command, execute);
    };

    private void Erase(string key)
    {
        _floor = _store.RevisionOf(new ObjectKey(key)).Mod;
        _store.ReadObject(new ObjectKey(key), default);
    }

    private void ExecuteWithoutRevisions(Command command)
    {
        var body = new WireWriter();
        KeyValueCodec.Write(command, body);
        _store.Execute(body.WrittenSpan, new WireWriter());
    }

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
                _store.Execute(
                    StoreBodies.Keyed(body.WrittenSpan, creation: new(_floor, 0), hasStrictLeases: _isStrict), result);
            }

            return KeyValueCodec.ReadResult(command, result.ToArray());
        }
        catch (InvalidCommandException fault)
        {
            return Replies.Unsendable(command, fault);
        }
    }
}
