using Paxi.Actors;
using Paxi.Actors.Links;

namespace Paxi.Protocols.Dynamo;

/// <summary>The entries of a turn leave in one message for each replica, or in as many as their size needs.</summary>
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
