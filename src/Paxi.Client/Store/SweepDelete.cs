using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// The part of a <see cref="KeyByKeyDelete"/> that has the cluster erase thousands of keys at a time, with
/// <see cref="EraseKeys"/>. A sweep may leave any key, so the caller still scans the whole range.
/// </summary>
/// <param name="timeout">The timeout of each command, or null for the client's default.</param>
/// <param name="onErased">Called with the number of keys that each sweep has erased.</param>
internal sealed class SweepDelete(StoreClient store, TimeSpan? timeout, Action<long> onErased)
{
    /// <summary>An offer erases nothing if another sweep comes first. It is requested again this often.</summary>
    private const int MaxAttempts = 16;

    /// <summary>A replica reports a running sweep about 50 times before it cancels the sweep.</summary>
    private const int MaxPolls = 256;

    /// <summary>The keys before this one have been tried; null if no further sweep should be tried.</summary>
    private ReadOnlyMemory<byte>? _triedUpTo = (ReadOnlyMemory<byte>)Array.Empty<byte>();

    /// <summary>Whether <see cref="RunAsync"/> may erase keys at the start of this part of the range.</summary>
    public bool MayErase(KeyRange rest) =>
        _triedUpTo is { } tried && rest.Start.Span.SequenceCompareTo(tried.Span) >= 0;

    /// <summary>Erases keys until the range ends, or no sweep is possible.</summary>
    /// <returns>A reply with an unknown outcome if further keys may have been erased; otherwise null.</returns>
    public async Task<Reply?> RunAsync(KeyRange rest, CancellationToken cancellationToken)
    {
        for (var attempts = 1; attempts <= MaxAttempts; attempts++)
        {
            var command = new EraseKeys(rest) { Timeout = timeout };
            var reply = await store.SendCommandAsync(command, cancellationToken).ConfigureAwait(false);
            if (reply.Store is EraseResult.Unavailable)
            {
                return null;
            }

            // An earlier release and other protocols refuse the command. Without an offer, it has changed nothing.
            if (reply.Store is not EraseResult.Listed listed)
            {
                break;
            }

            if (listed.Offer is not null)
            {
                command = command with { Offer = listed.Offer };
                reply = await AcceptAsync(command, cancellationToken).ConfigureAwait(false);
                if (reply.Store is not EraseResult.Ended(var count))
                {
                    return UnknownAfter(reply);
                }

                if (count == 0)
                {
                    continue;
                }

                onErased(count);
            }

            if (listed.Rest is not { } next)
            {
                break;
            }

            rest = next;
            _triedUpTo = next.Start;
            attempts = 0;
        }

        _triedUpTo = null;
        return null;
    }

    /// <summary>Even a failure is unknown, because an earlier command may have started the sweep.</summary>
    private static Reply UnknownAfter(Reply reply) => reply.Outcome == Outcome.Done
        ? Replies.Unknown("the replica that was erasing the keys does not know the outcome", FailureKind.ResultLost)
        : reply with { Outcome = Outcome.Unknown, Store = null };

    private async Task<Reply> AcceptAsync(EraseKeys command, CancellationToken cancellationToken)
    {
        for (var polls = 1; ; polls++)
        {
            var reply = await store.SendCommandAsync(command, cancellationToken).ConfigureAwait(false);
            if (reply.Store is not EraseResult.Running || polls == MaxPolls)
            {
                return reply;
            }
        }
    }
}
