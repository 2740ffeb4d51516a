using System.Diagnostics.CodeAnalysis;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Rounds;

/// <summary>
/// Tracks the rounds that wait for responses. The role numbers them and runs the retransmission timer. Use
/// <see cref="RoundTable"/> to have both done for it.
/// </summary>
public sealed class OpenRounds<T>(ReplicaContext context)
    where T : Round
{
    private readonly SortedDictionary<long, T> _open = [];

    /// <summary>The number of open rounds.</summary>
    public int Count => _open.Count;

    /// <summary>The open rounds, ordered by number.</summary>
    public IEnumerable<T> All => _open.Values;

    /// <summary>Opens a round without sending its request.</summary>
    /// <exception cref="ArgumentException">A round with that number is already open.</exception>
    public void Add(T round) => _open.Add(round.Number, round);

    /// <summary>Closes a round. Returns false if it was not open.</summary>
    public bool End(T round) => _open.Remove(round.Number);

    /// <summary>Records a member's response. Duplicates count once.</summary>
    /// <param name="number">The round number in the response.</param>
    /// <param name="from">The sender.</param>
    /// <param name="round">The round that it belongs to.</param>
    /// <param name="isFirst">Whether that member had not answered before.</param>
    /// <returns>False if the sender is not a member, or no round of this number and type is open.</returns>
    public bool TryCount<TKind>(long number, ReplicaId from, [NotNullWhen(true)] out TKind? round, out bool isFirst)
        where TKind : class, T
    {
        var member = context.Quorums.IndexOf(from);
        round = member >= 0 && _open.TryGetValue(number, out var open) ? open as TKind : null;
        isFirst = round?.Answered.Contains(member) == false;
        round?.Answered = round.Answered.With(member);
        return round is not null;
    }

    /// <summary>Sends the round's request to the members that have not responded.</summary>
    /// <param name="members">Limits the recipients; null for all members.</param>
    /// <returns>The number of messages sent.</returns>
    public int Ask(T round, VoteSet? members = null)
    {
        var silent = (members ?? VoteSet.All(context.Members.Length)).Except(round.Answered);
        foreach (var member in silent)
        {
            context.Links.Send(context.Members[member], round.Question);
        }

        return silent.Count;
    }

    /// <summary>Retransmits each round that was last sent at least <paramref name="pause"/> ago.</summary>
    /// <returns>The numbers of rounds and messages that were sent again.</returns>
    public (int Rounds, int Messages) AskAgain(TimeSpan now, TimeSpan pause)
    {
        var (rounds, messages) = (0, 0);
        foreach (var round in _open.Values)
        {
            if (now - round.SentAt >= pause)
            {
                round.SentAt = now;
                (rounds, messages) = (rounds + 1, messages + Ask(round));
            }
        }

        return (rounds, messages);
    }

    /// <summary>Closes the rounds that have timed out.</summary>
    /// <returns>The closed rounds, ordered by number.</returns>
    public IReadOnlyList<T> GiveUp(Func<T, bool> isOverdue)
    {
        T[] overdue = [.. _open.Values.Where(isOverdue)];
        Array.ForEach(overdue, round => End(round));
        return overdue;
    }
}
