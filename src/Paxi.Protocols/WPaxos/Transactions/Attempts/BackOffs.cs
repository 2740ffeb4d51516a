using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Delays the retries of failed transaction attempts. These are clients' transactions, and settlements, which finish a
/// transaction that has left an object locked (tied). Each such object has at most one settlement.
/// </summary>
internal sealed class BackOffs(RouterContext router)
{
    private const int MaxDoublings = 5;
    private const int QuickRetries = 2;

    /// <summary>The round trips from asking a replica to settle a transaction until its last object is free.</summary>
    private const int RoundTrips = 6;

    private readonly List<Transaction> _waiting = [];

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>The number of settlements and of clients' transactions.</summary>
    public int Count => _waiting.Sum(static one => (one as ClientTransaction)?.Requests.Length ?? 1);

    public IEnumerable<Settlement> Settlements => _waiting.OfType<Settlement>();

    /// <summary>
    /// A competitor needs the objects for several round trips, and two replicas that retried sooner would steal them
    /// from each other forever. But the first retries wait only for the claims, which normally prevent that.
    /// </summary>
    public void Add(Transaction transaction)
    {
        _waiting.Add(transaction);
        var roundTrip = router.Neighbours.MaxRoundTrip;

        // Before a round trip is measured, a quick retry would not wait at all.
        if (roundTrip > TimeSpan.Zero && transaction is { HasEnded: true, Failures: < QuickRetries })
        {
            EndAfter(transaction, (transaction.Failures + 1) * roundTrip);
            return;
        }

        var competitorTime = RoundTrips * roundTrip;
        var longest = Neighbours.MaxBackOff(
            Math.Min(transaction.Failures + 1, MaxDoublings), router.Options.HeartbeatInterval, competitorTime);
        EndAfter(transaction, competitorTime
            + TimeSpan.FromTicks(TimeSpan.TicksPerMillisecond + router.Random.NextInt64(longest.Ticks)));
    }

    public void Remove(Transaction transaction) => _waiting.Remove(transaction);

    /// <summary>The transactions that found an object tied have no more reason to wait once it is released.</summary>
    public void OnSettled(TransactionId? settled)
    {
        foreach (var client in _waiting.OfType<ClientTransaction>().Where(client => client.BlockedBy == settled))
        {
            EndAfter(client, TimeSpan.Zero);
        }
    }

    private void EndAfter(Transaction transaction, TimeSpan delay)
    {
        var retry = new Retry(transaction);
        router.Timers.StartSingleTimer(retry, retry, delay);
    }

    /// <summary>The backoff after a failed attempt is over. The attempt stays here until it is removed.</summary>
    internal sealed record Retry(Transaction Transaction) : INoSerializationVerificationNeeded, ITransactionMessage;
}
