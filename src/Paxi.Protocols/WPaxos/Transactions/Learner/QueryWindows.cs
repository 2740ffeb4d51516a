using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Limits the queries that each member has not answered. Without a limit, a member that answers more slowly than it is
/// asked would fall behind ever further, and its answers would arrive only after their queries were given up.
/// </summary>
/// <param name="probeInterval">A member at its limit gets one query in this time, because messages may be lost.</param>
internal sealed class QueryWindows(int members, TimeSpan probeInterval)
{
    public const int MaxUnanswered = 32;

    private readonly (int Unanswered, long LastRound, TimeSpan SentAt)[] _windows = new (int, long, TimeSpan)[members];

    /// <summary>The members that may get another query.</summary>
    public VoteSet FindOpen(TimeSpan now)
    {
        var open = VoteSet.Empty;
        for (var member = 0; member < _windows.Length; member++)
        {
            if (_windows[member].Unanswered < MaxUnanswered || now - _windows[member].SentAt >= probeInterval)
            {
                open = open.With(member);
            }
        }

        return open;
    }

    public void OnSent(int member, long round, TimeSpan now) =>
        _windows[member] = (_windows[member].Unanswered + 1, round, now);

    /// <summary>A member answers in order, so the answer to its last query shows that none is waiting.</summary>
    public void OnAnswer(int member, long round)
    {
        ref var window = ref _windows[member];
        window.Unanswered = round >= window.LastRound ? 0 : Math.Max(0, window.Unanswered - 1);
    }
}
