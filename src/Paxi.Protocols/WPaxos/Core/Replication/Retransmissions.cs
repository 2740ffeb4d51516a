using Paxi.Actors;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Chooses the rounds to retransmit. If answers are late because of overload, repeating every round at each interval
/// keeps the replicas overloaded. After its first retransmission, a round is therefore repeated rarely, unless a member
/// has answered a later round but not this one. The newest rounds are always repeated, to get such answers.
/// </summary>
internal sealed class Retransmissions<T>(RouterContext router, OpenRounds<T> rounds)
    where T : Round
{
    /// <summary>How many of the newest rounds are always repeated.</summary>
    private const int Probes = 4;

    /// <summary>The intervals after which any round is repeated, because an acceptor may ignore the probes.</summary>
    private const int MaxIntervals = 8;

    /// <summary>For each member, the highest round that it has answered.</summary>
    private readonly long[] _answered = new long[router.Replica.Members.Length];

    /// <summary>
    /// The highest round that was retransmitted. First retransmissions are in the order of the rounds.
    /// </summary>
    private long _lastRepeated;

    /// <summary>Call this for each answer to an open round.</summary>
    public void OnAnswer(ReplicaId from, T round)
    {
        ref var highest = ref _answered[router.Quorums.IndexOf(from)];
        highest = Math.Max(highest, round.Number);
    }

    /// <summary>Returns the rounds that the caller must send now, and marks them as sent.</summary>
    /// <param name="pauseOf">The shortest pause for a round; null for the retransmit interval.</param>
    public List<T> TakeDue(Func<T, TimeSpan>? pauseOf = null)
    {
        var (now, interval) = (router.Now, router.Options.RetransmitInterval);
        var due = rounds.All.Where(IsDue).ToList();
        due.ForEach(round => (round.SentAt, _lastRepeated) = (now, Math.Max(_lastRepeated, round.Number)));
        return due;

        bool IsDue(T round, int index)
        {
            var waited = now - round.SentAt;
            if (waited < (pauseOf?.Invoke(round) ?? interval))
            {
                return false;
            }

            var isFirstRetransmission = round.Number > _lastRepeated;
            var isProbe = index >= rounds.Count - Probes;
            return isFirstRetransmission || isProbe || IsOvertaken(round) || waited >= MaxIntervals * interval;
        }
    }

    /// <summary>Sends the rounds that are due to all members that have not answered.</summary>
    public void AskAgain()
    {
        foreach (var round in TakeDue())
        {
            rounds.Ask(round);
            router.Counts.Resent++;
        }
    }

    private bool IsOvertaken(T round) =>
        _answered.Where((highest, member) => highest > round.Number && !round.Answered.Contains(member)).Any();
}
