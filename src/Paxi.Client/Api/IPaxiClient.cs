using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// The client of a Paxi cluster. Get it from dependency injection, and replace it in unit tests. It is thread-safe.
/// Values are bytes, and the string overloads use UTF-8.
/// </summary>
/// <remarks>
/// <c>SendAsync</c> returns the outcome of a command. The other methods return its result, or throw
/// <see cref="PaxiFailedException"/> if it certainly had no effect, <see cref="PaxiUnknownOutcomeException"/> if it may
/// have had one, or <see cref="OperationCanceledException"/> if it was cancelled and certainly changes nothing.
/// </remarks>
public partial interface IPaxiClient
{
    /// <inheritdoc cref="PaxiClient.SendAsync(Command, CancellationToken)"/>
    Task<Reply> SendAsync(Command command, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.GetAsync(string, CancellationToken)"/>
    Task<ReadOnlyMemory<byte>?> GetAsync(string key, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.GetAsync(string, CancellationToken)"/>
    Task<ReadOnlyMemory<byte>?> GetAsync(string key, ReadMode mode, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.GetStringAsync"/>
    Task<string?> GetStringAsync(string key, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<ReadOnlyMemory<byte>?> SetAsync(
        string key, ReadOnlyMemory<byte> value, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<string?> SetAsync(string key, string value, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.DeleteAsync"/>
    Task<ReadOnlyMemory<byte>?> DeleteAsync(string key, CancellationToken cancellation = default);

    /// <inheritdoc
    /// cref="PaxiClient.CompareAndSetAsync(string, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<Swap<ReadOnlyMemory<byte>?>> CompareAndSetAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellation = default);

    /// <inheritdoc
    /// cref="PaxiClient.CompareAndSetAsync(string, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<Swap<string?>> CompareAndSetAsync(
        string key, string? expected, string value, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.TransactAsync"/>
    Task<IReadOnlyList<Reply>> TransactAsync(
        IReadOnlyList<KeyCommand> commands, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.HistoryAsync"/>
    Task<IReadOnlyList<ReadOnlyMemory<byte>>> HistoryAsync(string key, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.InvokeAsync"/>
    Task<ReadOnlyMemory<byte>> InvokeAsync(
        ReadOnlyMemory<byte> body, bool isReadOnly = false, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.GetSiblingsAsync"/>
    Task<Siblings> GetSiblingsAsync(string key, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.SetAfterAsync(string, ReadOnlyMemory{byte}, string, CancellationToken)"/>
    Task SetAfterAsync(
        string key, ReadOnlyMemory<byte> value, string context, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.SetAfterAsync(string, ReadOnlyMemory{byte}, string, CancellationToken)"/>
    Task SetAfterAsync(string key, string value, string context, CancellationToken cancellation = default);

    /// <inheritdoc cref="PaxiClient.DeleteAfterAsync"/>
    Task DeleteAfterAsync(string key, string context, CancellationToken cancellation = default);
}
