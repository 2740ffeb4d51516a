using Akka.Actor;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>Proposals that are voted for together: one message to each acceptor, one answer.</summary>
internal sealed class VoteRound(Accepts accepts, IActorRef[] owners, VoteSet targets, TimeSpan sentAt)
{
    /// <summary>A round with more bytes is sent again after a pause that doubles, so that copies do not pile up.</summary>
    private const int LargeBytes = 64 << 10;

    private const int LargestDoubling = 3;

    private readonly bool[] _isDecided = new bool[owners.Length];
    private Dictionary<int, VoteSet>? _refused;

    public Accepts Accepts { get; } = accepts;

    /// <summary>Whose proposals they are.</summary>
    public IReadOnlyList<IActorRef> Owners => owners;

    /// <summary>Whom it was sent to.</summary>
    public VoteSet Targets { get; set; } = targets;

    public VoteSet Votes { get; private set; }

    public TimeSpan SentAt { get; set; } = sentAt;

    /// <summary>How often it was sent again.</summary>
    public int Resent { get; set; }

    public bool IsResent => Resent > 0;

    /// <summary>Proposals that are not decided.</summary>
    public int Left { get; private set; } = owners.Length;

    /// <summary>How long after the last time it is sent again.</summary>
    public TimeSpan Pause(TimeSpan interval) =>
        Resent == 0 || Accepts.SizeHint <= LargeBytes ? interval : (1 << Math.Min(Resent, LargestDoubling)) * interval;

    public bool IsDecided(int index) => _isDecided[index];

    /// <summary>A member has voted for all proposals but those refused.</summary>
    public void Vote(int member, IReadOnlyList<Refused> refused)
    {
        if (Votes.Contains(member))
        {
            return;
        }

        Votes = Votes.With(member);
        foreach (var refusal in refused)
        {
            if (refusal.Index >= 0 && refusal.Index < owners.Length)
            {
                _refused ??= [];
                _refused[refusal.Index] = _refused.GetValueOrDefault(refusal.Index).With(member);
            }
        }
    }

    /// <summary>Calls <paramref name="decide"/> with the index of each proposal that a quorum has voted for now.</summary>
    public void Decide(QuorumSystem quorums, Action<VoteRound, int> decide)
    {
        if (!quorums.IsPhase2Quorum(Votes))
        {
            return;
        }

        for (var index = 0; index < owners.Length; index++)
        {
            if (!_isDecided[index] && (_refused is null || quorums.IsPhase2Quorum(Votes.Except(_refused.GetValueOrDefault(index)))))
            {
                _isDecided[index] = true;
                Left--;
                decide(this, index);
            }
        }
    }
}
