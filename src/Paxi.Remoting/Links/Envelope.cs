using Akka.Actor;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// The messages that one replica has queued for another, sent as one network message to the peer's links actor.
/// </summary>
/// <param name="From">The sending replica.</param>
/// <param name="Settings">
/// The fingerprint of the sender's <c>AgreedSettings</c>. A replica with a different fingerprint ignores the envelope.
/// </param>
/// <param name="Messages">In the order in which the roles sent them; registered types only.</param>
internal sealed record Envelope(ReplicaId From, uint Settings, IReadOnlyList<IWireMessage> Messages) : IWireMessage
{
    /// <summary>The epoch of the sender's roles. Roles accept only messages of their own epoch.</summary>
    public long Epoch { get; init; } = 1;

    /// <summary>The sender's cluster ID, if the transport saw that it may not be the receiver's; otherwise 0.</summary>
    internal ulong Cluster { get; init; }

    /// <summary>What the receiver needs to detect an old journal or a diverged log; empty in most envelopes.</summary>
    internal ReadOnlyMemory<byte> Stamp { get; init; }

    /// <summary>Akka's sender, which shows the receiver where this replica runs. Null in a received envelope.</summary>
    internal IActorRef? Sender { get; init; }

    /// <summary>Receives the serialized length. It is not sent, and is null in a received envelope.</summary>
    internal ByteCount? Count { get; init; }

    /// <summary>
    /// An envelope without content reports that the link to its sender is saturated.
    /// </summary>
    internal bool ReportsSaturation => Messages.Count == 0 && Stamp.IsEmpty;

    public int SizeHint
    {
        get
        {
            var bytes = 64;
            for (var index = 0; index < Messages.Count; index++)
            {
                bytes += Messages[index].SizeHint;
            }

            return bytes;
        }
    }
}
