namespace Paxi.Actors.Store;

/// <summary>A lease that the store does not know: its holder renews it by writing a key. Thread-safe.</summary>
internal interface IKeyLease
{
    /// <summary>Makes the next renewal. The time to live counts from before this call.</summary>
    Conditional Renewal();

    /// <summary>Returns false if the result of a renewal shows that the lease has ended.</summary>
    bool IsRenewed(ConditionalResult result);

    /// <summary>Makes the command that ends the lease. It may be executed twice, or late.</summary>
    Conditional Release();
}
