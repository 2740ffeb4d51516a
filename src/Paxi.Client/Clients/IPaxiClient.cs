using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// The client of a Paxi cluster. Get it from dependency injection, and replace it in unit tests. It is thread-safe.
/// Values are bytes, and the string overloads use UTF-8.
/// </summary>
/// <remarks>
/// Start with <c>GetAsync</c>, <c>SetAsync</c>, <c>DeleteAsync</c> and <see cref="UpdateAsync"/>. For more, choose:
/// <list type="bullet">
/// <item><c>PutAsync</c> to write a key that expires, or to learn the revision of a write.</item>
/// <item><see cref="GetEntryAsync"/> to read the revision or the lease of a key.</item>
/// <item><see cref="TransactIfAsync"/> to write several keys only if conditions hold.</item>
/// <item><see cref="TransactAsync"/> to read and write several keys atomically, without a condition.</item>
/// </list>
/// <c>SendAsync</c> returns the outcome of a command. The other methods return its result, or throw
/// <see cref="PaxiFailedException"/> if it certainly had no effect, <see cref="PaxiUnknownOutcomeException"/> if it may
/// have had one, or <see cref="OperationCanceledException"/> if it was cancelled and certainly changes nothing.
/// </remarks>
public partial interface IPaxiClient
{
    /// <summary>
    /// Sends a command. The reply says whether it succeeded, failed or has an unknown outcome. No outcome throws an
    /// exception.
    /// </summary>
    /// <remarks>
    /// Cancellation stops the wait. A command that was not sent yet is dropped and fails. A command that was sent has
    /// an unknown outcome and may still take effect.
    /// </remarks>
    Task<Reply> SendAsync(Command command, CancellationToken cancellationToken = default);

    /// <summary>Reads the value of a key. Returns null if the key is absent.</summary>
    /// <exception cref="PaxiFailedException">The read was not sent, or no replica accepts it.</exception>
    /// <exception cref="PaxiUnknownOutcomeException">No answer came in time.</exception>
    /// <exception cref="OperationCanceledException">It was cancelled.</exception>
    Task<ReadOnlyMemory<byte>?> GetAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Reads the value of a key in the given read mode. Returns null if the key is absent.</summary>
    /// <inheritdoc cref="GetAsync(string, CancellationToken)" path="/exception"/>
    Task<ReadOnlyMemory<byte>?> GetAsync(string key, ReadMode mode, CancellationToken cancellationToken = default);

    /// <summary>Reads the value of a key as UTF-8 text. Returns null if the key is absent.</summary>
    /// <inheritdoc cref="GetAsync(string, CancellationToken)" path="/exception"/>
    Task<string?> GetStringAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Writes a value. Returns the previous value, or null if the key was absent.</summary>
    /// <remarks>For a key that expires, use <c>PutAsync</c> with a time to live.</remarks>
    /// <exception cref="PaxiFailedException">The command had no effect and never will.</exception>
    /// <exception cref="PaxiUnknownOutcomeException">
    /// The command may or may not have taken effect, or may take effect later. This includes a command that was
    /// cancelled after it was sent.
    /// </exception>
    /// <exception cref="OperationCanceledException">The command was cancelled and has no effect.</exception>
    Task<ReadOnlyMemory<byte>?> SetAsync(
        string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<string?> SetAsync(string key, string value, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key. Returns the previous value, or null if the key was absent.</summary>
    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)" path="/exception"/>
    Task<ReadOnlyMemory<byte>?> DeleteAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>
    /// Writes <paramref name="value"/> if the key holds <paramref name="expected"/>, where null means absent.
    /// </summary>
    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)" path="/exception"/>
    Task<Swap<ReadOnlyMemory<byte>?>> CompareAndSetAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="CompareAndSetAsync(string, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<Swap<ReadOnlyMemory<byte>?>> CompareAndSetAsync(
        string key, ExpectedBytes? expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, (ReadOnlyMemory<byte>?)expected, value, cancellationToken);

    /// <inheritdoc cref="CompareAndSetAsync(string, ReadOnlyMemory{byte}?, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<Swap<string?>> CompareAndSetAsync(
        string key, string? expected, string value, CancellationToken cancellationToken = default);

    /// <summary>
    /// Executes all commands atomically and in order, and returns the reply to each. A <see cref="CompareAndSet"/> must
    /// be the only write. For writes that depend on a comparison, use <see cref="UpdateAsync"/>.
    /// </summary>
    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)" path="/exception"/>
    Task<IReadOnlyList<Reply>> TransactAsync(
        IReadOnlyList<KeyCommand> commands, CancellationToken cancellationToken = default);

    /// <summary>Reads the versions of a key that the store keeps, oldest first.</summary>
    /// <inheritdoc cref="GetAsync(string, CancellationToken)" path="/exception"/>
    Task<IReadOnlyList<ReadOnlyMemory<byte>>> HistoryAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Sends a command to a custom state machine and returns its result.</summary>
    /// <param name="body">The command in the state machine's own encoding. It must not be empty.</param>
    /// <param name="isReadOnly">
    /// Whether the command changes nothing, so that it may be answered outside the log.
    /// </param>
    /// <inheritdoc cref="SetAsync(string, ReadOnlyMemory{byte}, CancellationToken)" path="/exception"/>
    Task<ReadOnlyMemory<byte>> InvokeAsync(
        ReadOnlyMemory<byte> body, bool isReadOnly = false, CancellationToken cancellationToken = default);

    /// <summary>
    /// Only for <c>dynamo</c>: reads the concurrent versions of a key, and the context for replacing them.
    /// </summary>
    /// <exception cref="PaxiFailedException">
    /// The protocol keeps no siblings, or no replica accepts the read.
    /// </exception>
    /// <exception cref="PaxiUnknownOutcomeException">No answer came in time.</exception>
    Task<Siblings> GetSiblingsAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>
    /// Only for <c>dynamo</c>: replaces the siblings that an earlier read returned. Other siblings remain.
    /// </summary>
    /// <param name="context">
    /// The <see cref="Siblings.Context"/> of that read, or an empty string to replace nothing.
    /// </param>
    /// <exception cref="PaxiFailedException">
    /// The write had no effect: the context belongs to another key, the siblings would be too many or too large, or the
    /// protocol keeps no siblings.
    /// </exception>
    /// <exception cref="PaxiUnknownOutcomeException">
    /// The write may or may not have taken effect, or may take effect later.
    /// </exception>
    Task SetAfterAsync(
        string key, ReadOnlyMemory<byte> value, string context, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="SetAfterAsync(string, ReadOnlyMemory{byte}, string, CancellationToken)"/>
    Task SetAfterAsync(string key, string value, string context, CancellationToken cancellationToken = default);

    /// <summary>
    /// Only for <c>dynamo</c>: deletes the siblings that an earlier read returned. Other siblings remain.
    /// </summary>
    /// <inheritdoc cref="SetAfterAsync(string, ReadOnlyMemory{byte}, string, CancellationToken)" path="/exception"/>
    Task DeleteAfterAsync(string key, string context, CancellationToken cancellationToken = default);
}
