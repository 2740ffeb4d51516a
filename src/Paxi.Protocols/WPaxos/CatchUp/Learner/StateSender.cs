using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>Sends the executed states of objects to peers that must catch up.</summary>
internal sealed class StateSender(ReplicaContext context, ExecutedObjects objects)
{
    /// <summary>An answer ends with the state that takes it past this size.</summary>
    private const int MaxAnswerBytes = 4 << 20;

    /// <summary>Sends states that a peer lacks. If they do not fit into one answer, the peer asks again.</summary>
    public void OnStateRequest(StateRequest request)
    {
        var bytes = 0;
        var count = Math.Min(request.Places.Count, StateFetch.MaxPerRequest);
        for (var index = 0; index < count && bytes < MaxAnswerBytes; index++)
        {
            var place = objects.Table.Find(request.Places[index].Object);
            if (place.Slot > request.Places[index].Slot)
            {
                var state = objects.Serialize(place.Object);
                bytes += state.Length;
                foreach (var message in SplitStates.Split(new ObjectState(context.Self, place, state)))
                {
                    context.Links.Send(request.From, message);
                }
            }
        }
    }

    /// <summary>Sends many states in one answer. The peer fetches those that are too large separately.</summary>
    public void OnBulkRequest(BulkStateRequest request)
    {
        var sent = new List<ObjectState>();
        var handled = 0;
        var bytesLeft = BulkFetch.MaxBytes;
        while (bytesLeft > 0 && handled < Math.Min(request.Places.Count, BulkFetch.MaxPerRequest))
        {
            var peerPlace = request.Places[handled++];
            var place = objects.Table.Find(peerPlace.Object);
            if (place.Slot > peerPlace.Slot)
            {
                var state = new ObjectState(context.Self, place, objects.Serialize(place.Object));
                bytesLeft -= state.SizeHint;
                if (state.SizeHint <= BulkFetch.MaxBytes)
                {
                    sent.Add(state);
                }
            }
        }

        context.Links.Send(request.From, new BulkStates(context.Self, request.Number, handled, sent));
    }
}
