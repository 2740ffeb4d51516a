using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.WPaxos;

/// <summary>Counts the votes for one <see cref="Accepts"/>, which has proposals for any number of objects.</summary>
/// <param name="owners">The owner actor of each proposal; null for a part in a joint round.</param>
internal sealed class VoteRound(Accepts accepts, IActorRef?[] owners, KeyVoters voters, VoteSet targets)
    : Round(accepts.Round, accepts)
{
    /// <summary>A larger round is retransmitted with exponential backoff, so that duplicates do not pile up.</summary>
    private const int LargeBytes = 64 << 10;

    private const int MaxDoublings = 3;

    private readonly bool[] _isDecided = new bool[owners.Length];
    private Dictionary<int, VoteSet>? _refused;

    public Accepts Accepts { get; } = accepts;

    public KeyVoters Voters => voters;

    /// <summary>The members to which the round was sent.</summary>
    public VoteSet Targets { get; set; } = targets;

    /// <summary>The members to which it was sent before any retransmission.</summary>
    public VoteSet FirstTargets { get; } = targets;

    /// <summary>The number of retransmissions.</summary>
    public int Resent { get; set; }

    /// <summary>The number of undecided proposals.</summary>
    public int Undecided { get; private set; } = owners.Length;

    /// <summary>The delay before the next retransmission.</summary>
    public TimeSpan Pause(TimeSpan interval) =>
        Resent == 0 || Accepts.SizeHint <= LargeBytes ? interval : (1 << Math.Min(Resent, MaxDoublings)) * interval;

    /// <summary>Whether this replica still owns the object of an undecided proposal, in the same ballot.</summary>
    public bool IsWanted(OwnerTable table) => Accepts.Proposals.Where((_, index) => !_isDecided[index])
        .Any(proposal => table[proposal.Place.Object] is { IsOwned: true } row && row.Ballot == proposal.Place.Ballot);

    /// <summary>Records the proposals that a member refused. It has voted for all others.</summary>
    public void Refuse(int member, IReadOnlyList<Refused> refused)
    {
        foreach (var refusal in refused)
        {
            if (refusal.Index >= 0 && refusal.Index < owners.Length)
            {
                _refused ??= [];
                _refused[refusal.Index] = _refused.GetValueOrDefault(refusal.Index).With(member);
            }
        }
    }

    /// <summary>The members that have voted for the proposal at this index.</summary>
    public VoteSet VotesFor(int index) => Answered.Except(_refused?.GetValueOrDefault(index) ?? VoteSet.Empty);

    /// <summary>Notifies the owner actor of each proposal that has just reached a quorum.</summary>
    /// <param name="onPartVoted">Is called instead for a part in a joint round, with the round's targets.</param>
    public void Decide(Action<Proposal, VoteSet> onPartVoted)
    {
        var quorums = voters.Quorums;
        if (!quorums.IsPhase2Quorum(Answered))
        {
            return;
        }

        for (var index = 0; index < owners.Length; index++)
        {
            if (!_isDecided[index] && (_refused is null || quorums.IsPhase2Quorum(VotesFor(index))))
            {
                _isDecided[index] = true;
                Undecided--;
                var proposal = Accepts.Proposals[index];
                if (owners[index] is { } owner)
                {
                    var (_, ballot, slot) = proposal.Place;
                    owner.Tell(new SlotDecided(ballot, slot, Targets), ActorRefs.NoSender);
                }
                else
                {
                    onPartVoted(proposal, Targets);
                }
            }
        }
    }
}
