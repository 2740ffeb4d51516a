using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Rounds;

/// <summary>
/// One request to the members of the epoch, and the set of members that have responded. A protocol derives a class from
/// it to collect the contents of the responses.
/// </summary>
/// <param name="number">The number from <see cref="RoundTable.Next"/>. The request and its responses carry it.</param>
/// <param name="question">The request, which may be sent several times.</param>
public abstract class Round(long number, IWireMessage question)
{
    public long Number { get; } = number;

    public IWireMessage Question { get; } = question;

    /// <summary>The members that have responded. Those that are in the set from the start are not asked.</summary>
    public VoteSet Answered { get; set; }

    /// <summary>The recipients of the first transmission; null for all. Retransmissions may go to any member.</summary>
    public VoteSet? First { get; init; }

    /// <summary>The monotonic time of the last transmission, for <see cref="OpenRounds{T}.AskAgain"/>.</summary>
    public TimeSpan SentAt { get; set; }

    /// <summary>The age in ticks, which are calls of <see cref="RoundTable.Repeat"/>.</summary>
    internal int Age { get; set; }

    /// <summary>The age at the last retransmission; 0 if there was none.</summary>
    internal int AskedAt { get; set; }

    /// <summary>The ticks spent waiting for a saturated link, which do not count toward the timeout.</summary>
    internal int Postponed { get; set; }
}
