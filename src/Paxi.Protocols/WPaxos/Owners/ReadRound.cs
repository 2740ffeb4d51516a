using Paxi.Actors.Rounds;

namespace Paxi.Protocols.WPaxos.Owners;

/// <summary>
/// Reads that are confirmed together. One refusal removes a read, so the remaining ones are confirmed by every member
/// that has answered.
/// </summary>
internal sealed class ReadRound : Round
{
    /// <summary>
    /// In election timeouts. A read that is not confirmed in this time is dropped, and its client retries.
    /// </summary>
    private const int ReadTimeouts = 4;

    private readonly OwnedRequest?[] _requests;
    private readonly OwnerPool _owners;

    /// <param name="requests">One for each place. They count as waiting until they are taken.</param>
    public ReadRound(Place[] places, OwnedRequest?[] requests, RouterContext router, OwnerPool owners)
        : this(new Confirm(router.Self, router.Start, router.NextRound(), places), requests, owners) =>
        Began = SentAt = router.Now;

    private ReadRound(Confirm confirm, OwnedRequest?[] requests, OwnerPool owners)
        : base(confirm.Round, confirm) => (Places, _requests, _owners) = (confirm.Places, requests, owners);

    public IReadOnlyList<Place> Places { get; }

    /// <summary>When the acceptors were asked first.</summary>
    public TimeSpan Began { get; }

    /// <summary>Empties the list into rounds that each fit into a message.</summary>
    public static IReadOnlyList<ReadRound> Drain(
        List<(Place Place, OwnedRequest Request)> reads, RouterContext router, OwnerPool owners)
    {
        if (reads.Count == 0)
        {
            return [];
        }

        var rounds = new List<ReadRound>(1);
        for (var (from, count) = (0, 0); from < reads.Count; from += count)
        {
            count = WPaxosWire.CountFitting(
                reads, from, VoteRounds.MaxItems, VoteRounds.MaxBytes, static read => WPaxosWire.SizeOf(read.Place));
            var (places, requests) = (new Place[count], new OwnedRequest?[count]);
            for (var index = 0; index < count; index++)
            {
                (places[index], requests[index]) = reads[from + index];
            }

            rounds.Add(new ReadRound(places, requests, router, owners));
        }

        reads.Clear();
        return rounds;
    }

    public bool IsOverdue(RouterContext router) =>
        router.Now - router.Replica.Saturation.TimeoutStart(Began) > ReadTimeouts * router.Options.ElectionTimeout;

    /// <summary>Removes a read. Returns null if it was already removed, or the index is out of range.</summary>
    public OwnedRequest? Take(int index)
    {
        if (index < 0 || index >= _requests.Length || _requests[index] is not { } request)
        {
            return null;
        }

        _requests[index] = null;
        _owners.Waiting -= request.Batch.Count;
        return request;
    }

    /// <summary>Removes all reads without answering them.</summary>
    public void Drop(RouterCounts counts)
    {
        for (var index = 0; index < _requests.Length; index++)
        {
            counts.Dropped.Add(Take(index)?.Batch.Count ?? 0);
        }
    }
}
