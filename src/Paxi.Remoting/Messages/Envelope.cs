using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>What one replica had queued for another, as one message on the wire; taken in by the peer's links actor.</summary>
/// <param name="From">Who sends.</param>
/// <param name="Settings">The fingerprint of the sender's <c>AgreedSettings</c>; a replica with another takes nothing from it.</param>
/// <param name="Messages">In the order in which the roles sent them; registered types only.</param>
public sealed record Envelope(ReplicaId From, uint Settings, IReadOnlyList<IWireMessage> Messages) : IWireMessage
{
    /// <summary>The epoch in which the sender's roles act. Roles take only what comes from their own epoch.</summary>
    public long Epoch { get; init; } = 1;

    /// <summary>The sender's cluster ID, if the transport saw that it may not be the receiver's; otherwise 0.</summary>
    internal ulong Cluster { get; init; }

    /// <summary>What the receiver needs to detect an old journal or a diverged log; empty in most envelopes.</summary>
    internal ReadOnlyMemory<byte> Stamp { get; init; }

    /// <summary>Told its length by who serializes it; null for one that came in. Not on the wire.</summary>
    internal ByteCount? Count { get; init; }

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
