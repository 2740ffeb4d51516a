namespace Paxi.Actors.Clients;

/// <content>Methods for protocols that keep concurrent versions of a key. See <see cref="SiblingCommand"/>.</content>
public sealed partial class PaxiClient
{
    /// <summary>Reads all versions of a key that no write has replaced, and the context for replacing them.</summary>
    /// <exception cref="PaxiFailedException">
    /// The protocol keeps no siblings, or no replica accepts the read.
    /// </exception>
    /// <exception cref="PaxiUnknownOutcomeException">No answer came in time.</exception>
    public async Task<Siblings> GetSiblingsAsync(string key, CancellationToken cancellation = default) =>
        (await DoAsync(new GetSiblings(key), cancellation).ConfigureAwait(false)).Siblings!;

    /// <summary>
    /// Writes a value that replaces the siblings which an earlier read returned. Other siblings remain.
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
    public Task SetAfterAsync(
        string key, ReadOnlyMemory<byte> value, string context, CancellationToken cancellation = default) =>
        DoAsync(new SetAfter(key, value, context), cancellation);

    /// <inheritdoc cref="SetAfterAsync(string, ReadOnlyMemory{byte}, string, CancellationToken)"/>
    public Task SetAfterAsync(string key, string value, string context, CancellationToken cancellation = default) =>
        SetAfterAsync(key, Bytes(value), context, cancellation);

    /// <summary>
    /// Writes a tombstone that replaces the siblings which an earlier read returned. Other siblings remain.
    /// </summary>
    /// <inheritdoc cref="SetAfterAsync(string, ReadOnlyMemory{byte}, string, CancellationToken)"/>
    public Task DeleteAfterAsync(string key, string context, CancellationToken cancellation = default) =>
        DoAsync(new DeleteAfter(key, context), cancellation);
}
