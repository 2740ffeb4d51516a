using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <content>A method for each command. Values are bytes; the overloads with text are UTF-8.</content>
public sealed partial class PaxiClient
{
    /// <inheritdoc/>
    public async Task<ReadOnlyMemory<byte>?> GetAsync(string key, CancellationToken cancellationToken = default) =>
        (await DoAsync(new Get(key), cancellationToken).ConfigureAwait(false)).Value;

    /// <inheritdoc/>
    public async Task<ReadOnlyMemory<byte>?> GetAsync(
        string key, ReadMode mode, CancellationToken cancellationToken = default) =>
        (await DoAsync(new Get(key) { Mode = mode }, cancellationToken).ConfigureAwait(false)).Value;

    /// <inheritdoc/>
    public async Task<string?> GetStringAsync(string key, CancellationToken cancellationToken = default) =>
        (await DoAsync(new Get(key), cancellationToken).ConfigureAwait(false)).Text;

    /// <inheritdoc/>
    public async Task<ReadOnlyMemory<byte>?> SetAsync(
        string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        (await DoAsync(new Set(key, value), cancellationToken).ConfigureAwait(false)).Value;

    /// <inheritdoc/>
    public async Task<string?> SetAsync(string key, string value, CancellationToken cancellationToken = default) =>
        (await DoAsync(new Set(key, value), cancellationToken).ConfigureAwait(false)).Text;

    /// <inheritdoc/>
    public async Task<ReadOnlyMemory<byte>?> DeleteAsync(string key, CancellationToken cancellationToken = default) =>
        (await DoAsync(new Delete(key), cancellationToken).ConfigureAwait(false)).Value;

    /// <inheritdoc/>
    public async Task<Swap<ReadOnlyMemory<byte>?>> CompareAndSetAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default)
    {
        var reply = await DoAsync(new CompareAndSet(key, expected, value), cancellationToken).ConfigureAwait(false);
        return new(reply.Swapped, reply.Value);
    }

    /// <inheritdoc/>
    public Task<Swap<ReadOnlyMemory<byte>?>> CompareAndSetAsync(
        string key, ExpectedBytes? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, (ReadOnlyMemory<byte>?)expected, value, cancellationToken);

    /// <inheritdoc/>
    public async Task<Swap<string?>> CompareAndSetAsync(
        string key, string? expected, string value, CancellationToken cancellationToken = default)
    {
        var reply = await DoAsync(new CompareAndSet(key, expected, value), cancellationToken).ConfigureAwait(false);
        return new(reply.Swapped, reply.Text);
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<Reply>> TransactAsync(
        IReadOnlyList<KeyCommand> commands, CancellationToken cancellationToken = default) =>
        (await DoAsync(new Transact(commands), cancellationToken).ConfigureAwait(false)).Parts!;

    /// <inheritdoc/>
    public async Task<IReadOnlyList<ReadOnlyMemory<byte>>> HistoryAsync(
        string key, CancellationToken cancellationToken = default) =>
        (await DoAsync(new GetHistory(key), cancellationToken).ConfigureAwait(false)).Versions!;

    /// <inheritdoc/>
    public async Task<ReadOnlyMemory<byte>> InvokeAsync(
        ReadOnlyMemory<byte> body, bool isReadOnly = false, CancellationToken cancellationToken = default) =>
        (await DoAsync(new Invoke(body, isReadOnly), cancellationToken).ConfigureAwait(false)).Value!.Value;

    private async Task<Reply> DoAsync(Command command, CancellationToken cancellation)
    {
        var reply = await SendAsync(command, cancellation).ConfigureAwait(false);
        if (reply.Outcome == Outcome.Done)
        {
            return reply;
        }

        // The client cannot verify that a command of a custom state machine only reads.
        var changesNothing = reply.Outcome == Outcome.Failed
            || (command is not Invoke && KeyValueCodec.IsReadOnly(command));
        PaxiException fault = reply.Outcome switch
        {
            Outcome.Failed => new PaxiFailedException(reply),
            _ when changesNothing => PaxiUnknownOutcomeException.OfRead(reply),
            _ => new PaxiUnknownOutcomeException(reply),
        };
        throw cancellation.IsCancellationRequested && changesNothing
            ? new OperationCanceledException(reply.Error, fault, cancellation)
            : fault;
    }
}

/// <summary>The result of a compare-and-set.</summary>
/// <param name="Swapped">Whether the value was written.</param>
/// <param name="Previous">The previous value of the key, or null if it was absent.</param>
public readonly record struct Swap<T>(bool Swapped, T Previous);
