namespace Paxi.TestKit.World;

/// <summary>The default behaviour of the links of a <see cref="SimulatedNetwork"/>.</summary>
public sealed record NetworkOptions
{
    /// <summary>The one-way delay.</summary>
    public DelayDistribution Delay { get; init; } =
        DelayDistribution.Uniform(TimeSpan.FromMicroseconds(100), TimeSpan.FromMicroseconds(500));

    /// <summary>
    /// The bits per second that each replica can send to all its peers together, or null for no limit. Messages wait in
    /// order on each link. The links of clients have no limit.
    /// </summary>
    public long? Bandwidth { get; init; }

    /// <summary>The probability that a message is lost.</summary>
    public double Loss { get; init; }

    /// <summary>The probability that a message arrives twice, each copy with a delay of its own.</summary>
    public double Duplication { get; init; }

    /// <summary>
    /// The additional delay of the duplicate. A long delay delivers messages of ballots that ended long ago.
    /// </summary>
    public DelayDistribution DuplicationDelay { get; init; } = DelayDistribution.Constant(TimeSpan.Zero);

    /// <summary>
    /// The probability that a message is held up by <see cref="ReorderingDelay"/>, so that later ones overtake it.
    /// </summary>
    public double Reordering { get; init; }

    public DelayDistribution ReorderingDelay { get; init; } =
        DelayDistribution.Exponential(TimeSpan.Zero, TimeSpan.FromMilliseconds(20));

    /// <summary>
    /// Keeps the order on each link, as TCP does, except for messages that are reordered or duplicated.
    /// </summary>
    public bool IsOrdered { get; init; } = true;

    /// <summary>
    /// Passes every message through the serializer of the sender's system and that of the receiver's.
    /// </summary>
    public bool Serializes { get; init; } = true;

    /// <summary>The processing costs of replicas that start from now on. With null, processing takes no time.</summary>
    internal MessageCosts? ReplicaCosts { get; init; }

    /// <summary>The most messages that may wait on a held link.</summary>
    public int LargestHeldQueue { get; init; } = 1 << 16;

    /// <exception cref="ArgumentOutOfRangeException">A probability or the bandwidth is out of range.</exception>
    internal NetworkOptions Validated()
    {
        CheckProbability(Loss, nameof(Loss));
        CheckProbability(Duplication, nameof(Duplication));
        CheckProbability(Reordering, nameof(Reordering));
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(Bandwidth ?? 1, nameof(Bandwidth));
        return this;
    }

    internal static void CheckProbability(double value, string name)
    {
        if (value is not (>= 0.0 and <= 1.0))
        {
            throw new ArgumentOutOfRangeException(name, value, "a probability must be between 0 and 1");
        }
    }
}

/// <summary>Counters of a network's activity. They show whether a run actually exercised its faults.</summary>
internal sealed record NetworkCounters
{
    /// <summary>Messages (envelopes, requests, replies) that a replica or a client sent.</summary>
    public long Sent { get; internal set; }

    /// <summary>The number sent, counting each protocol message inside an envelope separately.</summary>
    public long Messages { get; internal set; }

    /// <summary>Copies that reached a living system.</summary>
    public long Delivered { get; internal set; }

    /// <summary>Messages that were lost at random.</summary>
    public long Lost { get; internal set; }

    /// <summary>Lost on a cut link.</summary>
    public long Cut { get; internal set; }

    /// <summary>Lost because the receiver was down.</summary>
    public long Unreachable { get; internal set; }

    public long Duplicated { get; internal set; }

    public long Reordered { get; internal set; }

    /// <summary>Held up by a clogged link.</summary>
    public long Clogged { get; internal set; }

    /// <summary>Refused by the serializer on either side.</summary>
    public long Unserializable { get; internal set; }

    /// <summary>Lost because they exceed the maximum frame size.</summary>
    public long Oversized { get; internal set; }

    /// <summary>Bytes that were serialized; 0 with serialization off.</summary>
    public long Bytes { get; internal set; }

    /// <summary>Bytes that replicas transmitted with a limited bandwidth.</summary>
    internal long LimitedBytes { get; set; }

    /// <summary>How often a replica was told that a link is saturated.</summary>
    internal long Saturated { get; set; }
}
