using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <content>Methods for protocols that keep concurrent versions of a key. See <see cref="SiblingCommand"/>.</content>
public sealed partial class PaxiClient
{
    /// <inheritdoc/>
    public async Task<Siblings> GetSiblingsAsync(string key, CancellationToken cancellation = default) =>
        (await DoAsync(new GetSiblings(key), cancellation).ConfigureAwait(false)).Siblings!;

    /// <inheritdoc/>
    public Task SetAfterAsync(
        string key, ReadOnlyMemory<byte> value, string context, CancellationToken cancellation = default) =>
        DoAsync(new SetAfter(key, value, context), cancellation);

    /// <inheritdoc/>
    public Task SetAfterAsync(string key, string value, string context, CancellationToken cancellation = default) =>
        SetAfterAsync(key, CommandValues.Of(value), context, cancellation);

    /// <inheritdoc/>
    public Task DeleteAfterAsync(string key, string context, CancellationToken cancellation = default) =>
        DoAsync(new DeleteAfter(key, context), cancellation);
}
