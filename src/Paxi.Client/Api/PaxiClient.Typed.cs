using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Clients;

/// <content>A method for each command. Values are bytes; the overloads with text are UTF-8.</content>
public sealed partial class PaxiClient
{
    /// <summary>Reads the value of a key. Returns null if the key is absent.</summary>
    /// <exception cref="PaxiFailedException">The read was not sent, or no replica accepts it.</exception>
    /// <exception cref="PaxiUnknownOutcomeException">No answer came in time.</exception>
    /// <exception cref="OperationCanceledException">It was cancelled.</exception>
    public async Task<ReadOnlyMemory<byte>?> GetAsync(string key, CancellationToken cancellation = default) =>
        (await DoAsync(new Get(key), cancellation).ConfigureAwait(false)).Value;

    /// <inheritdoc cref="GetAsync(string, CancellationToken)"/>
    public async Task<ReadOnlyMemory<byte>?> GetAsync(
        string key, ReadMode mode, CancellationToken cancellation = default) =>
        (await DoAsync(new Get(key) { Mode = mode }, cancellation).ConfigureAwait(false)).Value;

    /// <summary>Reads the value of a key as UTF-8 text. Returns null if the key is absent.</summary>
    /// <inheritdoc cref="GetAsync(string, CancellationToken)"/>
    public async Task<string?> GetStringAsync(string key, CancellationToken cancellation = default) =>
        Text(await GetAsync(key, cancellation).ConfigureAwait(false));

    /// <summary>Writes a value. Returns the previous value, or null if the key was absent.</summary>
    /// <exception cref="PaxiFailedException">The command had no effect and never will.</exception>
    /// <exception cref="PaxiUnknownOutcomeException">
    /// The command may or may not have taken effect, or may take effect later. This includes a command that was
    /// cancelled after it was sent.
    /// </exception>
    /// <exception cref="OperationCanceledException">The command was cancelled and has no effect.</exception>
    public async Task<ReadOnlyMemory<byte>?> SetAsync(
        string key, ReadOnlyMemory<byte> value, CancellationToken cancellation = default) =>
        (await DoAsync(new Set(key, value), cancellation).ConfigureAwait(false)).Value;

    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    public async Task<string?> SetAsync(string key, string value, CancellationToken cancellation = default) =>
        Text(await SetAsync(key, Bytes(value), cancellation).ConfigureAwait(false));

    /// <summary>Deletes a key. Returns the previous value, or null if the key was absent.</summary>
    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    public async Task<ReadOnlyMemory<byte>?> DeleteAsync(string key, CancellationToken cancellation = default) =>
        (await DoAsync(new Delete(key), cancellation).ConfigureAwait(false)).Value;

    /// <summary>
    /// Writes <paramref name="value"/> if the key holds <paramref name="expected"/>, where null means absent.
    /// </summary>
    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    public async Task<Swap<ReadOnlyMemory<byte>?>> CompareAndSetAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellation = default)
    {
        var reply = await DoAsync(new CompareAndSet(key, expected, value), cancellation).ConfigureAwait(false);
        return new(reply.Swapped, reply.Value);
    }

    /// <inheritdoc cref="CompareAndSetAsync(string, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}, CancellationToken)"/>
    public async Task<Swap<string?>> CompareAndSetAsync(
        string key, string? expected, string value, CancellationToken cancellation = default)
    {
        var swap = await CompareAndSetAsync(key, Optional(expected), Bytes(value), cancellation).ConfigureAwait(false);
        return new(swap.Swapped, Text(swap.Previous));
    }

    /// <summary>Executes the commands atomically and in order. Returns the reply to each.</summary>
    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    public async Task<IReadOnlyList<Reply>> TransactAsync(
        IReadOnlyList<KeyCommand> commands, CancellationToken cancellation = default) =>
        (await DoAsync(new Transact(commands), cancellation).ConfigureAwait(false)).Parts!;

    /// <summary>Reads the versions of a key that the store keeps, oldest first.</summary>
    /// <inheritdoc cref="GetAsync(string, CancellationToken)"/>
    public async Task<IReadOnlyList<ReadOnlyMemory<byte>>> HistoryAsync(
        string key, CancellationToken cancellation = default) =>
        (await DoAsync(new GetHistory(key), cancellation).ConfigureAwait(false)).Versions!;

    /// <summary>Sends a command to a custom state machine and returns its result.</summary>
    /// <param name="body">The command in the state machine's own encoding. It must not be empty.</param>
    /// <param name="isReadOnly">
    /// Whether the command changes nothing, so that it may be answered outside the log.
    /// </param>
    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    public async Task<ReadOnlyMemory<byte>> InvokeAsync(
        ReadOnlyMemory<byte> body, bool isReadOnly = false, CancellationToken cancellation = default) =>
        (await DoAsync(new Invoke(body, isReadOnly), cancellation).ConfigureAwait(false)).Value!.Value;

    private static byte[] Bytes(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Encoding.UTF8.GetBytes(text);
    }

    private static ReadOnlyMemory<byte>? Optional(string? text)
    {
        // A conditional expression would turn null into an empty value, through the implicit conversion from arrays.
        if (text is null)
        {
            return null;
        }

        return Bytes(text);
    }

    private static string? Text(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } some ? Encoding.UTF8.GetString(some.Span) : null;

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
        PaxiException fault = reply.Outcome == Outcome.Failed ? new PaxiFailedException(reply)
            : changesNothing ? PaxiUnknownOutcomeException.OfRead(reply)
            : new PaxiUnknownOutcomeException(reply);
        throw cancellation.IsCancellationRequested && changesNothing
            ? new OperationCanceledException(reply.Error, fault, cancellation)
            : fault;
    }
}

/// <summary>The result of a compare-and-set.</summary>
/// <param name="Swapped">Whether the value was written.</param>
/// <param name="Previous">The previous value of the key, or null if it was absent.</param>
public readonly record struct Swap<T>(bool Swapped, T Previous);
