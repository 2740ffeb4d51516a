using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Bench.Processes;

namespace Paxi.Bench.MultiRegion;

/// <summary>Sends the same commands to real replicas and to simulated ones.</summary>
internal sealed class PaxiQueueClient(Func<Command, CancellationToken, Task<Reply>> send) : IQueueClient
{
    public Task PutAsync(string key, string value, CancellationToken cancellation) =>
        ExecuteAsync(new Put(key, value), cancellation);

    public async Task<bool> MoveAsync(
        string from, string to, string value, string? counter, CancellationToken cancellation)
    {
        StoreOperation[] move = [new DeleteRange(KeyRange.Of(from)), new Put(to, value)];
        var transaction =
            new Conditional([Condition.Present(from)], counter is null ? move : [.. move, new Add(counter, 1)], []);
        return (await ExecuteAsync(transaction, cancellation)).Store is ConditionalResult { Succeeded: true };
    }

    public async Task<bool> ExistsAsync(string key, CancellationToken cancellation) =>
        await ReadAsync(key, cancellation) is not null;

    public async Task<long> ReadCounterAsync(string counter, CancellationToken cancellation) =>
        long.Parse(await ReadAsync(counter, cancellation) ?? "0", CultureInfo.InvariantCulture);

    /// <summary>It names its read mode, because the settings of the run may select stale reads.</summary>
    private async Task<string?> ReadAsync(string key, CancellationToken cancellation) =>
        (await ExecuteAsync(new Get(key) { Mode = ReadMode.Log }, cancellation)).Text;

    private async Task<Reply> ExecuteAsync(Command command, CancellationToken cancellation)
    {
        var reply = await send(command, cancellation);
        return reply.Outcome == Outcome.Done
            ? reply
            : throw new BenchException($"a request did not succeed: {reply.Error}");
    }
}
