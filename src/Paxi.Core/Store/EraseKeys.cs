namespace Paxi.Actors.Store;

/// <summary>
/// Deletes many keys of a range at once, in a protocol that can erase their logs with a sweep. Without an
/// <see cref="Offer"/>, it changes nothing, and asks for one. With an offer, it erases the values that the replica has
/// listed for that offer, at most once. So it is safe to repeat, and a delayed copy erases no later write. It never
/// enters a log.
/// </summary>
internal sealed record EraseKeys(KeyRange Range) : StoreCommand
{
    /// <summary>The offer to accept, which was made for the same range.</summary>
    public EraseOffer? Offer { get; init; }

    internal override StoreCode Code => StoreCode.EraseKeys;
}

/// <summary>Identifies a list of keys that a replica is prepared to erase in the sweep with this ID.</summary>
internal readonly record struct EraseOffer(ReplicaId Driver, ulong Sweep);

/// <summary>The result of <see cref="EraseKeys"/>.</summary>
internal abstract record EraseResult : StoreResult
{
    /// <summary>There is no offer, because no sweep is possible now.</summary>
    public sealed record Unavailable : EraseResult;

    /// <summary>The replica has listed the first part of the range.</summary>
    /// <param name="Offer">Null if that part has too few keys that a sweep can erase.</param>
    /// <param name="Rest">The part of the range that follows; null if there is none.</param>
    public sealed record Listed(EraseOffer? Offer, KeyRange? Rest) : EraseResult;

    /// <summary>The sweep is running, and the client should repeat the command.</summary>
    public sealed record Running : EraseResult;

    /// <summary>The offer has erased this many keys, and will erase no more.</summary>
    public sealed record Ended(long Erased) : EraseResult;

    /// <summary>The replica no longer knows the offer, which may have taken effect or still may.</summary>
    public sealed record Forgotten : EraseResult;
}
