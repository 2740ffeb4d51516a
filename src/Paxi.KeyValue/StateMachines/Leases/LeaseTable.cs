using System.Buffers.Binary;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>A lease; times are in units of 100 ns.</summary>
/// <param name="Deadline">The expiry time on the lease clock, or 0 until a tick starts its countdown.</param>
internal readonly record struct Lease(long Id, long TimeToLive, long Deadline);

/// <summary>
/// The leases, indexed by ID and by deadline, and the lease clock. No object is allocated per lease, and the order by
/// ID can be captured. A lease keeps its number for as long as it exists.
/// </summary>
internal sealed class LeaseTable(Segments<KeySlot> slots)
{
    private const int Width = sizeof(long);

    private readonly LeaseQueue _waiting = new();
    private readonly LeaseQueue _running = new();
    private readonly Segments<(int First, int Count)> _keys = new();
    private int _leasesWithKeys;

    /// <summary>
    /// Maps each lease ID to its time to live and deadline. All are big-endian, and the ID's sign bit is flipped.
    /// </summary>
    public StoredKeys ById { get; } = new();

    public int Count => ById.Count;

    /// <summary>The number of leases without a key.</summary>
    public int EmptyCount => Count - _leasesWithKeys;

    public long LastTick { get; set; }

    /// <summary>The lease clock: the total time that ticks have added.</summary>
    public long Clock { get; set; }

    /// <summary>The counter from which lease IDs are generated.</summary>
    public long IdCounter { get; set; }

    /// <summary>The number of the first lease, by ID, whose countdown has not started, or -1.</summary>
    public int FirstWaiting => _waiting.FirstUpTo(0);

    /// <summary>The number of the first lease, by deadline and id, whose time is up; -1 for none.</summary>
    public int FirstDue => _running.FirstUpTo(Clock);

    /// <inheritdoc cref="StoreNotification.IsIdle"/>
    public bool IsIdle =>
        Count > 0 && FirstWaiting < 0 && _running.FirstUpTo(Clock + StoreNotification.IdleMargin.Ticks) < 0;

    public Lease this[int number] => Read(ById.KeyOf(number), ById.VersionsOf(number).Newest);

    /// <summary>Decodes a lease from its key and value in <see cref="ById"/>.</summary>
    public static Lease Read(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        new(IdOf(key), BinaryPrimitives.ReadInt64BigEndian(value), BinaryPrimitives.ReadInt64BigEndian(value[Width..]));

    /// <summary>The lease's number (its index in this table), or -1 if it does not exist.</summary>
    public int Find(long id) => ById.Find(KeyOf(id, stackalloc byte[Width]), out _);

    /// <summary>Whether the lease's deadline has passed, although no tick has removed it yet.</summary>
    public bool IsDue(in Lease lease) => lease.Deadline != 0 && lease.Deadline <= Clock;

    /// <summary>The numbers of the leases from that id on.</summary>
    public KeyOrder.Walk From(long id) => ById.Between(KeyOf(id, stackalloc byte[Width]), default, isEndless: true);

    /// <summary>Generates a positive ID that no lease has and that was not generated before.</summary>
    public long NextId()
    {
        while (true)
        {
            // Each step is a bijection on 63-bit numbers, so different counters give different IDs.
            var id = (++IdCounter * 0x2545F4914F6CDD1D) & long.MaxValue;
            id = ((id ^ (id >> 31)) * 0x5851F42D4C957F2D) & long.MaxValue;
            id ^= id >> 29;
            if (Find(id) < 0)
            {
                return id;
            }
        }
    }

    /// <summary>Adds a lease whose ID is not in use.</summary>
    public void Add(in Lease lease) =>
        QueueOf(lease)
            .Add(ById.Add(KeyOf(lease.Id, stackalloc byte[Width]), ValueOf(lease, stackalloc byte[2 * Width])), lease);

    public void SetDeadline(int number, long deadline)
    {
        var lease = this[number];
        if (lease.Deadline != deadline)
        {
            QueueOf(lease).Remove(number);
            lease = lease with { Deadline = deadline };
            QueueOf(lease).Add(number, lease);
            ById.Add(number, ValueOf(lease, stackalloc byte[2 * Width]), 1);
        }
    }

    /// <summary>Removes a lease that has no keys.</summary>
    public void Remove(int number)
    {
        if (KeyCount(number) != 0)
        {
            throw new InvariantException("a lease ends together with its keys",
                $"lease {this[number].Id:x} would leave {KeyCount(number)} keys behind");
        }

        QueueOf(this[number]).Remove(number);
        ById.Remove(number);
    }

    public int KeyCount(int number) => _keys.Read(number).Count;

    /// <summary>The numbers of its keys, in an order that differs between replicas.</summary>
    public int[] KeysOf(int number)
    {
        var (link, count) = _keys.Read(number);
        var (id, keys) = (this[number].Id, new int[count]);
        for (var index = 0; index < count; index++, link = slots[link - 1].Next)
        {
            var owner = link == 0 ? 0 : slots[link - 1].Written.Lease;
            keys[index] = owner == id
                ? link - 1
                : throw new InvariantException(
                    "a lease lists only its own keys", $"lease {id:x} lists a key whose lease is {owner:x}");
        }

        return keys;
    }

    /// <summary>Whether the condition holds for the number of each of its keys.</summary>
    public bool AllKeys(int number, Func<int, bool> holds)
    {
        var link = _keys.Read(number).First;
        while (link != 0 && holds(link - 1))
        {
            link = slots[link - 1].Next;
        }

        return link == 0;
    }

    /// <summary>Moves the key with that number from one lease to another, where 0 means no lease.</summary>
    public void Move(int key, long from, long to)
    {
        if (from == to)
        {
            return;
        }

        ref var slot = ref slots[key];
        if (from != 0)
        {
            ref var keys = ref _keys[RequireLease(from)];
            (slot.Previous == 0 ? ref keys.First : ref slots[slot.Previous - 1].Next) = slot.Next;
            if (slot.Next != 0)
            {
                slots[slot.Next - 1].Previous = slot.Previous;
            }

            keys.Count--;
            _leasesWithKeys -= keys.Count == 0 ? 1 : 0;
        }

        if (to != 0)
        {
            ref var keys = ref _keys[RequireLease(to)];
            (slot.Previous, slot.Next) = (0, keys.First);
            if (keys.First != 0)
            {
                slots[keys.First - 1].Previous = key + 1;
            }

            _leasesWithKeys += keys.Count == 0 ? 1 : 0;
            keys = (key + 1, keys.Count + 1);
        }
    }

    private static long IdOf(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadInt64BigEndian(key) ^ long.MinValue;

    private static ReadOnlySpan<byte> KeyOf(long id, Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64BigEndian(bytes, id ^ long.MinValue);
        return bytes;
    }

    private static ReadOnlySpan<byte> ValueOf(in Lease lease, Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64BigEndian(bytes, lease.TimeToLive);
        BinaryPrimitives.WriteInt64BigEndian(bytes[Width..], lease.Deadline);
        return bytes;
    }

    private int RequireLease(long id) => Find(id) is >= 0 and var number
        ? number
        : throw new InvariantException("the lease of a key exists", $"there is no lease {id:x}");

    private LeaseQueue QueueOf(in Lease lease) => lease.Deadline == 0 ? _waiting : _running;
}
