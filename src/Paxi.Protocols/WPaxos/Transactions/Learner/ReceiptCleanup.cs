using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Has slots drop the receipts below feature level 8 (rule 9 in TransactionMessages.cs). An object that keeps getting
/// parts drops them in those. An idle one gets cleanup slots from its owner. If all objects of a record stay idle, they
/// take turns:
/// <code>
/// the primary    a slot after its part
/// the others     a slot that drops the receipt, because the primary has a later slot
/// the primary    a slot that drops the receipt, because all others have one
/// </code>
/// </summary>
internal sealed class ReceiptCleanup(
    ReplicaContext context, WPaxosOptions options, LearnerTable table, Receipts receipts) : IReceiptRemoval
{
    /// <summary>A part checks this many of the oldest receipts, so that its cost does not grow with the list.</summary>
    private const int ChecksPerPart = 64;

    /// <summary>
    /// The election timeouts without a part after which an object is idle. A record must wait for a cleanup slot, so
    /// the time is far longer than a round.
    /// </summary>
    private const int IdleTimeouts = 2;

    private TimeSpan _nextStepAt;

    public long[][]? PlanDrops(IReadOnlyList<Place> places)
    {
        // The record takes effect only together with a later slot in each of its own objects.
        var included = places.Select(static place => place.Object).ToHashSet();
        var drops = new long[places.Count][];
        for (var index = 0; index < drops.Length; index++)
        {
            var held = receipts.Of(places[index].Object);
            var bytes = receipts.Objects.GetValueOrDefault(places[index].Object)?.Bytes ?? 0;
            var checks = Receipts.HasRoom(bytes, places, index) ? ChecksPerPart : int.MaxValue;
            Receipt[] dropped = [.. held.Take(checks).Where(receipt => !receipt.Others.Any(IsAwaited))];
            if (!Receipts.HasRoom(bytes - dropped.Sum(static receipt => (long)receipt.Size), places, index))
            {
                var awaited = held.SelectMany(static receipt => receipt.Others).Where(IsAwaited);
                Request([.. awaited.Select(place => new CleanUp(table.Find(place.Object), []))], areUrgent: true);
                return null;
            }

            drops[index] = Array.ConvertAll(dropped, static receipt => receipt.Slot);
        }

        return drops;

        bool IsAwaited(Place place) => !included.Contains(place.Object) && !IsPast(place);
    }

    public void Step(TimeSpan now)
    {
        if (receipts.Objects.Count == 0 || now < _nextStepAt)
        {
            return;
        }

        _nextStepAt = now + (options.ElectionTimeout / 4);
        var due = new List<CleanUp>();
        foreach (var (key, held) in receipts.Objects)
        {
            held.CheckAt ??= now + (IdleTimeouts * options.ElectionTimeout);
            if (now >= held.CheckAt && FindCleanup(key, held) is { } cleanup)
            {
                due.Add(cleanup);
                held.CheckAt = now + options.ElectionTimeout;
            }
        }

        Request(due, areUrgent: false);
    }

    private CleanUp? FindCleanup(ObjectKey key, ObjectReceipts held)
    {
        long[] drops = [.. held.Items.Where(receipt => receipt.Others.All(IsPast)).Select(static one => one.Slot)];
        var last = held.Items[^1];
        var endsWithPrimaryPart = last.Slot == table.Executed(key) && last.Others.All(other => key < other.Object);
        return drops.Length > 0 || endsWithPrimaryPart ? new CleanUp(table.Find(key), drops) : null;
    }

    private bool IsPast(Place place) => table.Executed(place.Object) > place.Slot;

    private void Request(List<CleanUp> cleanups, bool areUrgent)
    {
        if (cleanups.Count > 0)
        {
            context.Role(WPaxosRoles.Owners).Tell(new CleanupsDue(cleanups, areUrgent), ActorRefs.NoSender);
        }
    }
}
