using System.Buffers.Binary;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Revisions;

/// <summary>A lease; times are in units of 100 ns.</summary>
/// <param name="Deadline">By the clock of the ticks; 0 while it waits for the tick from which its time counts.</param>
internal readonly record struct Lease(long Id, long TimeToLive, long Deadline);

/// <summary>
/// The leases by id and by deadline, and their clock. Both orders are <see cref="StoredKeys"/>, which have no object for each and
/// can be frozen. A lease has the same number as long as it is there.
/// </summary>
internal sealed class LeaseTable(Segments<KeySlot> slots)
{
    private const int Width = sizeof(long);

    /// <summary>Deadline and id, without a value.</summary>
    private readonly StoredKeys _queue = new();
    private readonly Segments<(int First, int Count)> _keys = new();

    /// <summary>The id, with time to live and deadline as its value; all big-endian, and the id with its sign turned.</summary>
    public StoredKeys ById { get; } = new();

    public int Count => ById.Count;

    public long LastTick { get; set; }

    /// <summary>The sum of what the ticks were credited with.</summary>
    public long Clock { get; set; }

    /// <summary>How many ids were drawn.</summary>
    public long Drawn { get; set; }

    public Lease this[int number] => Read(ById.KeyOf(number), ById.VersionsOf(number).Newest);

    /// <summary>What a key and its value in <see cref="ById"/> stand for.</summary>
    public static Lease Read(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        new(IdOf(key), BinaryPrimitives.ReadInt64BigEndian(value), BinaryPrimitives.ReadInt64BigEndian(value[Width..]));

    /// <summary>Its number; -1 when there is none.</summary>
    public int Find(long id) => ById.Find(KeyOf(id, stackalloc byte[Width]), out _);

    /// <summary>Whether its time is up, though no tick has ended it yet.</summary>
    public bool IsDue(in Lease lease) => lease.Deadline != 0 && lease.Deadline <= Clock;

    /// <summary>The numbers of the leases from that id on.</summary>
    public KeyOrder.Walk From(long id) => ById.Between(KeyOf(id, stackalloc byte[Width]), default, isEndless: true);

    /// <summary>
    /// The ids of the first leases with a deadline from <paramref name="least"/> to <paramref name="most"/>, by deadline and id.
    /// </summary>
    public List<long> Queued(long least, long most, int count)
    {
        Span<byte> bounds = stackalloc byte[2 * Width];
        BinaryPrimitives.WriteInt64BigEndian(bounds, least);
        BinaryPrimitives.WriteInt64BigEndian(bounds[Width..], most + 1);
        var ids = new List<long>();
        for (var walk = _queue.Between(bounds[..Width], bounds[Width..], false);
            ids.Count < count && walk.TryNext(false, out var next);)
        {
            ids.Add(IdOf(_queue.KeyOf(next)[Width..]));
        }

        return ids;
    }

    /// <summary>A positive id that no lease has, and that was not drawn before.</summary>
    public long DrawId()
    {
        while (true)
        {
            // Each step maps the numbers of 63 bits onto themselves, one to one.
            var id = (++Drawn * 0x2545F4914F6CDD1D) & long.MaxValue;
            id = ((id ^ (id >> 31)) * 0x5851F42D4C957F2D) & long.MaxValue;
            id ^= id >> 29;
            if (Find(id) < 0)
            {
                return id;
            }
        }
    }

    /// <summary>Adds a lease that is not there.</summary>
    public void Add(in Lease lease)
    {
        ById.Add(KeyOf(lease.Id, stackalloc byte[Width]), ValueOf(lease, stackalloc byte[2 * Width]));
        _queue.Add(PlaceOf(lease, stackalloc byte[2 * Width]), ReadOnlySpan<byte>.Empty);
    }

    public void SetDeadline(int number, long deadline)
    {
        var lease = this[number];
        if (lease.Deadline != deadline)
        {
            Span<byte> bytes = stackalloc byte[2 * Width];
            _queue.Remove(_queue.Find(PlaceOf(lease, bytes), out _));
            lease = lease with { Deadline = deadline };
            _queue.Add(PlaceOf(lease, bytes), ReadOnlySpan<byte>.Empty);
            ById.Add(number, ValueOf(lease, bytes), 1);
        }
    }

    /// <summary>Removes a lease that has no keys.</summary>
    public void Remove(int number)
    {
        _queue.Remove(_queue.Find(PlaceOf(this[number], stackalloc byte[2 * Width]), out _));
        ById.Remove(number);
    }

    public int KeyCount(int number) => _keys.Read(number).Count;

    /// <summary>The numbers of its keys, in an order that differs between replicas.</summary>
    public int[] KeysOf(int number)
    {
        var (link, count) = _keys.Read(number);
        var keys = new int[count];
        for (var index = 0; index < count; index++, link = slots[link - 1].Next)
        {
            keys[index] = link - 1;
        }

        return keys;
    }

    /// <summary>The key of that number passes from one lease to another; 0 for none.</summary>
    public void Move(int key, long from, long to)
    {
        if (from == to)
        {
            return;
        }

        ref var slot = ref slots[key];
        if (from != 0)
        {
            ref var keys = ref _keys[Find(from)];
            (slot.Previous == 0 ? ref keys.First : ref slots[slot.Previous - 1].Next) = slot.Next;
            if (slot.Next != 0)
            {
                slots[slot.Next - 1].Previous = slot.Previous;
            }

            keys.Count--;
        }

        if (to != 0)
        {
            ref var keys = ref _keys[Find(to)];
            (slot.Previous, slot.Next) = (0, keys.First);
            if (keys.First != 0)
            {
                slots[keys.First - 1].Previous = key + 1;
            }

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

    private static ReadOnlySpan<byte> PlaceOf(in Lease lease, Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64BigEndian(bytes, lease.Deadline);
        KeyOf(lease.Id, bytes[Width..]);
        return bytes;
    }
}
