using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>Asks all groups of a replica to give up their leadership, and replies when each has replied.</summary>
internal sealed class GroupHandovers
{
    private readonly List<IActorRef> _requesters = [];
    private int _pendingReplies;

    /// <param name="parent">The parent of the groups, while it handles the request.</param>
    public void Begin(IActorContext parent, IEnumerable<IActorRef> groups)
    {
        _requesters.Add(parent.Sender);
        foreach (var group in groups)
        {
            _pendingReplies++;
            group.Tell(HandOver.Instance, parent.Self);
        }
    }

    public void OnHandedOver(IActorContext parent)
    {
        if (--_pendingReplies == 0)
        {
            _requesters.ForEach(requester => requester.Tell(HandedOver.Instance, parent.Self));
            _requesters.Clear();
        }
    }
}
