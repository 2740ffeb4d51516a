namespace Paxi.Actors.Clients;

/// <content>For protocols that keep concurrent writes side by side; see <see cref="SiblingCommand"/>.</content>
public sealed partial class PaxiClient
{
    /// <summary>All versions of a key that no write has replaced, and the context with which one can.</summary>
    /// <exception cref="PaxiFailedException">The protocol keeps no siblings, or no replica takes the read.</exception>
    /// <exception cref="PaxiUnknownOutcomeException">No answer came in time.</exception>
    public async Task<Siblings> GetSiblingsAsync(string key, CancellationToken cancellation = default) =>
        (await DoAsync(new GetSiblings(key), cancellation).ConfigureAwait(false)).Siblings!;

    /// <summary>Writes a value in the place of the siblings that were read; others stay beside it.</summary>
    /// <param name="context"><see cref="Siblings.Context"/> of that read; empty to replace nothing.</param>
    /// <exception cref="PaxiFailedException">
    /// It had no effect: the context is not this key's, the siblings would be too many or too long, or the protocol
    /// keeps none.
    /// </exception>
    /// <exception cref="PaxiUnknownOutcomeException">It may have taken effect, may yet, or may never.</exception>
    public Task SetAfterAsync(
        string key, ReadOnlyMemory<byte> value, string context, CancellationToken cancellation = default) =>
        DoAsync(new SetAfter(key, value, context), cancellation);

    /// <inheritdoc cref="SetAfterAsync(string, ReadOnlyMemory{byte}, string, CancellationToken)"/>
    public Task SetAfterAsync(string key, string value, string context, CancellationToken cancellation = default) =>
        SetAfterAsync(key, Bytes(value), context, cancellation);

    /// <summary>Puts a deletion in the place of the siblings that were read; others stay beside it.</summary>
    /// <inheritdoc cref="SetAfterAsync(string, ReadOnlyMemory{byte}, string, CancellationToken)"/>
    public Task DeleteAfterAsync(string key, string context, CancellationToken cancellation = default) =>
        DoAsync(new DeleteAfter(key, context), cancellation);
}
