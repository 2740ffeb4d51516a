using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides which receipts may be dropped (rule 7 in TransactionMessages.cs). An object that keeps getting parts drops
/// them in those. An idle one gets cleanup slots from its owner. If all objects of a record stay idle, they take turns:
/// <code>
/// the primary    a slot after its part
/// the others     a slot that drops the receipt, because the primary has a later slot
/// the primary    a slot that drops the receipt, because all others have one
/// </code>
/// </summary>
internal sealed class ReceiptCleanup(
    ReplicaContext context, WPaxosOptions options, LearnerTable table, Receipts receipts)
{
    /// <summary>The limit for one object's receipts, which must fit a message. A single one may exceed it.</summary>
    private const int MaxObjectBytes = 1 << 20;

    /// <summary>A part checks this many of the oldest receipts, so that its cost does not grow with the list.</summary>
    private const int ChecksPerPart = 64;

    /// <summary>The limit for the objects in one request to replace their owners.</summary>
    private const int MaxUnsettled = 256;

    /// <summary>
    /// The election timeouts without a part after which an object is idle. A record must wait for a cleanup slot, so
    /// the time is far longer than a round.
    /// </summary>
    private const int IdleTimeouts = 2;

    /// <summary>After one to two times this many election timeouts, a due cleanup needs another owner.</summary>
    private const int OverdueTimeouts = 4;

    private readonly Random _random = context.Random("receipts");
    private TimeSpan _nextStepAt;

    /// <summary>Chooses the receipts that each part of a new record drops.</summary>
    /// <param name="places">The record's objects, in ascending order.</param>
    /// <returns>Null if an object has no room for another receipt until other objects are cleaned up.</returns>
    public long[][]? PlanDrops(IReadOnlyList<Place> places)
    {
        // The record takes effect only together with a later slot in each of its own objects.
        var included = places.Select(static place => place.Object).ToHashSet();
        var drops = new long[places.Count][];
        for (var index = 0; index < drops.Length; index++)
        {
            var held = receipts.Objects.GetValueOrDefault(places[index].Object);
            var added = index == 0 ? WPaxosWire.SizeOf(places) : WPaxosWire.SizeOf(places[0]);
            var isFull = held?.Bytes + added > MaxObjectBytes;
            Receipt[] dropped =
            [
                .. (held?.Items ?? []).Take(isFull ? int.MaxValue : ChecksPerPart)
                    .Where(receipt => receipt.Others.All(other => included.Contains(other.Object) || IsPast(other))),
            ];
            var left = (held?.Bytes ?? 0) - dropped.Sum(static receipt => (long)receipt.Size);
            if (left > 0 && left + added > MaxObjectBytes)
            {
                ExpediteNamedBy(held!);
                return null;
            }

            drops[index] = Array.ConvertAll(dropped, static receipt => receipt.Slot);
        }

        return drops;
    }

    /// <summary>Asks the router for the cleanups that are due. Call it with each heartbeat.</summary>
    public void Step(TimeSpan now)
    {
        if (receipts.Objects.Count == 0 || now < _nextStepAt)
        {
            return;
        }

        _nextStepAt = now + (options.ElectionTimeout / 4);
        var due = new List<CleanUp>();
        var unsettled = new List<(ObjectKey, Ballot)>();
        foreach (var (key, held) in receipts.Objects)
        {
            held.CheckAt ??= now + (IdleTimeouts * options.ElectionTimeout);
            if (now < held.CheckAt)
            {
                continue;
            }

            if (FindCleanup(key, held) is not { } cleanup)
            {
                held.Deadline = null;
                continue;
            }

            due.Add(cleanup);
            held.CheckAt = now + options.ElectionTimeout;

            // The last owner may only have restarted its roles. It asks first, so that the object stays in its zone.
            // The other deadlines are randomized, so that one replica asks before the others do.
            var ballot = table.Find(key).Ballot;
            held.Deadline ??= now + (options.ElectionTimeout
                * (ballot.Owner == context.Self ? 1 : OverdueTimeouts * (1 + _random.NextDouble())));
            if (now >= held.Deadline && unsettled.Count < MaxUnsettled)
            {
                held.Deadline = null;
                unsettled.Add((key, ballot));
            }
        }

        if (due.Count > 0)
        {
            context.Role(WPaxosRoles.Owners).Tell(new CleanupsDue(due), ActorRefs.NoSender);
        }

        if (unsettled.Count > 0)
        {
            context.Role(WPaxosRoles.Owners).Tell(new Unsettled(unsettled), ActorRefs.NoSender);
        }
    }

    private CleanUp? FindCleanup(ObjectKey key, ObjectReceipts held)
    {
        long[] drops = [.. held.Items.Where(receipt => receipt.Others.All(IsPast)).Select(static one => one.Slot)];
        var last = held.Items[^1];
        var endsWithPrimaryPart = last.Slot == table.Executed(key) && last.Others.All(other => key < other.Object);
        return drops.Length > 0 || endsWithPrimaryPart ? new CleanUp(key, drops) : null;
    }

    private bool IsPast(Place place) => table.Executed(place.Object) > place.Slot;

    private void ExpediteNamedBy(ObjectReceipts held)
    {
        foreach (var other in held.Items.SelectMany(static receipt => receipt.Others))
        {
            // An object with a deadline has been asked already.
            if (receipts.Objects.GetValueOrDefault(other.Object) is { Deadline: null } named)
            {
                named.CheckAt = TimeSpan.Zero;
            }
        }
    }
}
