using Paxi.Actors.Rounds;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Reads that are confirmed together. One refusal removes a read, so the remaining ones are confirmed by every member
/// that has answered.
/// </summary>
internal sealed class ReadRound : Round
{
    /// <summary>
    /// A read that is not confirmed within this many election timeouts is dropped. Its client retries.
    /// </summary>
    private const int ReadTimeouts = 4;

    private readonly OwnedRequest?[] _requests;
    private readonly OwnerPool _owners;

    /// <param name="requests">The read for each place. Each counts as waiting until <see cref="Take"/>.</param>
    private ReadRound(Place[] places, OwnedRequest?[] requests, RouterContext router, OwnerPool owners)
        : this(new Confirm(router.Self, router.Start, router.NextRound(), places), requests, owners) =>
        Began = SentAt = router.Now;

    private ReadRound(Confirm confirm, OwnedRequest?[] requests, OwnerPool owners)
        : base(confirm.Round, confirm) => (Places, _requests, _owners) = (confirm.Places, requests, owners);

    public IReadOnlyList<Place> Places { get; }

    /// <summary>The voters of all its objects.</summary>
    public required KeyVoters Voters { get; init; }

    /// <summary>Whether no phase-2 quorum can confirm that its objects are absent.</summary>
    public bool NeedsPhase1Quorum { get; set; }

    /// <summary>When the acceptors were asked first.</summary>
    public TimeSpan Began { get; }

    /// <summary>The places of the reads that were not taken yet.</summary>
    public IEnumerable<Place> Remaining => Places.Where((_, index) => _requests[index] is not null);

    public static RoundBatcher<(Place Place, OwnedRequest Request)> CreateQueue(RouterContext router) =>
        new(router, static read => WPaxosWire.SizeOf(read.Place));

    /// <summary>The next round of the queue; null if that is empty.</summary>
    public static ReadRound? TakeNext(
        RoundBatcher<(Place Place, OwnedRequest Request)> queue, RouterContext router, OwnerPool owners)
    {
        if (!queue.TryTake(out var voters, out var reads))
        {
            return null;
        }

        var (places, requests) = (new Place[reads.Length], new OwnedRequest?[reads.Length]);
        for (var index = 0; index < reads.Length; index++)
        {
            (places[index], requests[index]) = reads[index];
        }

        return new ReadRound(places, requests, router, owners) { Voters = voters };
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
    public void Drop(RouterContext router)
    {
        for (var index = 0; index < _requests.Length; index++)
        {
            if (Take(index) is { } request)
            {
                router.Drop(request);
            }
        }
    }
}
