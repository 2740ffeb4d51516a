using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// The executions that have answered a session's last resent writes. An object's owner may send one result both
/// directly and through the replica that got the resend. Unlike a result of another execution, the second one does not
/// show that the first attempt was only slow, so it must not delay the resending of other commands.
/// </summary>
internal sealed class RecentExecutions
{
    /// <summary>It covers several blocks of resent commands. A forgotten one only postpones a resend.</summary>
    private const int Capacity = 256;

    private readonly Queue<(long Sequence, long Slot, Ballot Ballot)> _executions = [];

    public void Add(long sequence, ClientReplies from)
    {
        if (_executions.Count == Capacity)
        {
            _executions.Dequeue();
        }

        _executions.Enqueue((sequence, from.Slot, from.Ballot));
    }

    public bool Contains(long sequence, ClientReplies from) => _executions.Contains((sequence, from.Slot, from.Ballot));
}
