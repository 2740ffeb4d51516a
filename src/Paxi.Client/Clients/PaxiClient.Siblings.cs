using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <content>Methods for protocols that keep concurrent versions of a key. See <see cref="SiblingCommand"/>.</content>
public sealed partial class PaxiClient
{
    /// <inheritdoc/>
    public async Task<Siblings> GetSiblingsAsync(string key, CancellationToken cancellationToken = default) =>
        (await DoAsync(new GetSiblings(key), cancellationToken).ConfigureAwait(false)).Siblings!;

    /// <inheritdoc/>
    public Task SetAfterAsync(
        string key, ReadOnlyMemory<byte> value, string context, CancellationToken cancellationToken = default) =>
        DoAsync(new SetAfter(key, value, context), cancellationToken);

    /// <inheritdoc/>
    public Task SetAfterAsync(
        string key, string value, string context, CancellationToken cancellationToken = default) =>
        SetAfterAsync(key, CommandValues.Of(value), context, cancellationToken);

    /// <inheritdoc/>
    public Task DeleteAfterAsync(string key, string context, CancellationToken cancellationToken = default) =>
        DoAsync(new DeleteAfter(key, context), cancellationToken);
}
