using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Caching;

/// <summary>
/// Stores cache entries on a per-object protocol, where each key has its own log. Two keys cannot expire together
/// there, so an entry is one key: its <see cref="Expiry"/>, followed by its value. Sliding rewrites both.
/// </summary>
/// <param name="write">Sends a transaction with these conditions and operations.</param>
internal sealed class SingleKeyEntries(
    IPaxiClient client, TimeProvider clock, Func<Condition[], StoreOperation[], CancellationToken, Task> write)
{
    private static readonly Expiry Never = new(long.MaxValue, long.MaxValue, 0);

    /// <summary>Reads an entry and slides its expiry. Null if it is absent or has expired.</summary>
    /// <param name="needsRoom">Whether to throw if the store is too full to slide the expiry.</param>
    public async Task<byte[]?> UseAsync(string key, bool needsRoom, CancellationToken token)
    {
        if (await client.GetEntryAsync(key, token).ConfigureAwait(false) is not { Value.Length: >= Expiry.Bytes } entry)
        {
            return null;
        }

        var (now, expiry) = (clock.GetUtcNow(), Expiry.Read(entry.Value.Span[..Expiry.Bytes]));
        if (now.UtcTicks >= expiry.At)
        {
            return null;
        }

        var value = entry.Value[Expiry.Bytes..].ToArray();
        try
        {
            // If the condition fails, the entry was replaced, or another reader has just slid it.
            if (expiry.UsedAt(now) is var later && later != expiry)
            {
                await write([Condition.ModifiedAt(key, entry.ModRevision)], [PutOf(key, value, later, now)], token)
                    .ConfigureAwait(false);
            }
        }
        catch (StoreRefusedException refused) when (!needsRoom && refused.Fault == StoreFault.Full)
        {
            // A full store still serves reads. The entry keeps the expiry that it had.
        }

        return value;
    }

    /// <param name="expiry">Null for an entry that does not expire.</param>
    public Task SetAsync(string key, byte[] value, Expiry? expiry, DateTimeOffset now, CancellationToken token) =>
        write([], [PutOf(key, value, expiry ?? Never, now)], token);

    public Task RemoveAsync(string key, CancellationToken token) =>
        write([], [new DeleteRange(KeyRange.Of(key))], token);

    private static Put PutOf(string key, byte[] value, Expiry expiry, DateTimeOffset now)
    {
        var put = new Put(key, (byte[])[.. expiry.ToBytes(), .. value]);
        return expiry == Never
            ? put
            : KeyLeases.Starting(put, KeyLeases.NewId(expiry.LeftAt(now), Random.Shared.NextInt64()));
    }
}
