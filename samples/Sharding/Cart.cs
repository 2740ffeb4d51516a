using Akka.Actor;
using Akka.Persistence;

namespace Sharding;

internal abstract record CartCommand(string Cart);

internal sealed record AddItem(string Cart, string Item) : CartCommand(Cart);

internal sealed record GetItems(string Cart) : CartCommand(Cart);

internal sealed record ItemAdded(string Item);

internal sealed record CartItems(string[] Items);

/// <summary>A set of items. Adding an item twice changes nothing, so a caller may retry after a timeout.</summary>
internal sealed class Cart : ReceivePersistentActor
{
    private readonly SortedSet<string> _items = new(StringComparer.Ordinal);

    public Cart(string id)
    {
        PersistenceId = $"cart-{id}";
        Recover<SnapshotOffer>(offer => _items.UnionWith(((CartItems)offer.Snapshot).Items));
        Recover<ItemAdded>(added => { _items.Add(added.Item); });

        Command<GetItems>(_ => Sender.Tell(new CartItems([.. _items])));
        Command<AddItem>(add => Persist(new ItemAdded(add.Item), added =>
        {
            _items.Add(added.Item);
            Sender.Tell(added);
            if (LastSequenceNr % 10 == 0)
            {
                SaveSnapshot(new CartItems([.. _items]));
            }
        }));
        Command<SaveSnapshotSuccess>(saved =>
        {
            DeleteMessages(saved.Metadata.SequenceNr);
            DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1));
        });
        Command<DeleteMessagesSuccess>(_ => { });
        Command<DeleteSnapshotsSuccess>(_ => { });
    }

    public override string PersistenceId { get; }
}
