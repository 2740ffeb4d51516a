using Akka.Actor;

namespace Paxi.Actors.Links;

/// <summary>
/// Detects at the receiver that a connection is saturated: it spends most of its time waiting for the rest of a frame.
/// The sender cannot measure this, because its bytes also wait in the kernel, in proxies and in routers.
/// </summary>
internal sealed class ArrivalMeter
{
    /// <summary>The shortest time between two reports.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private TimeSpan _intervalStart;
    private TimeSpan _waited;
    private TimeSpan? _waitingSince;

    /// <summary>Records that bytes have arrived. It does not read the clock for frames that arrive at once.</summary>
    /// <param name="endsInFrame">Whether the last frame is incomplete.</param>
    /// <param name="clock">The receiver's clock.</param>
    /// <returns>Whether to report the connection as saturated.</returns>
    public bool OnRead(bool endsInFrame, ITimeProvider clock)
    {
        if (!endsInFrame && _waitingSince is null)
        {
            return false;
        }

        var now = clock.MonotonicClock;
        _waited += now - (_waitingSince ?? now);
        _waitingSince = endsInFrame ? now : null;
        var elapsed = now - _intervalStart;
        if (elapsed < Interval)
        {
            return false;
        }

        var isSaturated = 2 * _waited >= elapsed;
        (_intervalStart, _waited) = (now, TimeSpan.Zero);
        return isSaturated;
    }
}

/// <summary>A report that the bytes from a peer arrive as fast as its link allows.</summary>
internal interface ISaturationMessage : INoSerializationVerificationNeeded;

/// <summary>Published on the event stream for each report of an <see cref="ArrivalMeter"/>.</summary>
/// <param name="Peer">The name of the sender's address.</param>
internal sealed record ConnectionSaturated(string Peer) : ISaturationMessage;

/// <summary>Tells the links actor, and then the gateway, that the link with a replica is saturated.</summary>
internal sealed record LinkSaturated(ReplicaId Peer) : ISaturationMessage;
