using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Rounds;

/// <summary>A question to the members of the epoch, and who has answered it. What the answers say stands in a class of the protocol's own that derives from this one.</summary>
/// <param name="number">From <see cref="RoundTable.Next"/>; the question carries it, and each answer brings it back.</param>
/// <param name="question">What is asked, once and again.</param>
public abstract class Round(long number, IWireMessage question)
{
    public long Number { get; } = number;

    public IWireMessage Question { get; } = question;

    /// <summary>Whose answer is here. Members that stand in it when the round begins are not asked.</summary>
    public VoteSet Answered { get; set; }

    /// <summary>Who is asked at first, where as few as are enough shall be; null for all. Once they are silent everybody is asked.</summary>
    public VoteSet? First { get; init; }

    /// <summary>When the question left last, by the scheduler's monotonic clock; for <see cref="OpenRounds{T}.AskAgain"/>.</summary>
    public TimeSpan SentAt { get; set; }

    /// <summary>How often <see cref="RoundTable.Repeat"/> has found it open.</summary>
    internal int Age { get; set; }

    internal int AskedAt { get; set; }

    /// <summary>How much of <see cref="Age"/> it has waited for a saturated link.</summary>
    internal int Postponed { get; set; }
}
