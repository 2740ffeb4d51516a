using Paxi.Actors;
using Paxi.Actors.Links;

namespace Paxi.Protocols.Dynamo;

/// <summary>Batches outgoing entries into one message per replica, or several if they exceed <c>maxBytes</c>.</summary>
internal sealed class Outbox(ILinks links, long maxBytes, Func<List<Entry>, DynamoMessage> wrap)
{
    private readonly SortedList<ReplicaId, Parcel> _parcels = [];

    public void Add(ReplicaId to, in Entry entry)
    {
        if (!_parcels.TryGetValue(to, out var parcel) || parcel.Bytes + entry.Size > maxBytes)
        {
            if (parcel is not null)
            {
                links.Send(to, wrap(parcel.Entries));
            }

            _parcels[to] = parcel = new Parcel();
        }

        parcel.Entries.Add(entry);
        parcel.Bytes += entry.Size;
    }

    public void Send()
    {
        for (var index = 0; index < _parcels.Count; index++)
        {
            links.Send(_parcels.GetKeyAtIndex(index), wrap(_parcels.GetValueAtIndex(index).Entries));
        }

        _parcels.Clear();
    }

    private sealed class Parcel
    {
        public List<Entry> Entries { get; } = [];

        public long Bytes { get; set; }
    }
}
