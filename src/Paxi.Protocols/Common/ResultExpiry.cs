using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Akka.Configuration;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Common;

/// <summary>
/// Decides when a replica drops the command results that its objects keep to answer retries. An object learns that a
/// client has received a result only when that client writes it again, so results must expire by time.
/// <para>
/// An object that holds results is visited once per retention period, and each visit drops what the previous one saw.
/// So a result stays for one to two periods, however busy its object is. Each replica uses its own clock: results never
/// decide whether a command is executed, so replicas need not agree on them.
/// </para>
/// </summary>
/// <param name="retention">The time between two visits of an object.</param>
/// <param name="now">A monotonic clock.</param>
/// <param name="expire">Expires the results of one object. Returns how many bytes it copied besides them.</param>
internal sealed class ResultExpiry(TimeSpan retention, Func<TimeSpan> now, Func<ObjectKey, ResultMark, int> expire)
{
    /// <summary>Above this many bytes of results, some objects lose theirs early.</summary>
    public const long MaxBytes = 64 << 20;

    /// <summary>Limits one call of <see cref="Run"/>, during which the replica executes nothing.</summary>
    private const int MaxBytesPerRun = 4 << 20;

    /// <summary>The fixed cost of a visit toward that limit, in addition to the bytes that it handles.</summary>
    private const int BytesPerVisit = 1 << 10;

    /// <summary>An object with more bytes of results than this is large.</summary>
    private const int MaxSmallBytes = 1 << 10;

    private readonly Queue<(ObjectKey Key, TimeSpan Due, ResultMark? Mark)> _visits = new();

    /// <summary>The bytes of results of each object in the queue.</summary>
    private readonly Dictionary<ObjectKey, int> _bytesByKey = [];

    /// <summary>The large objects, in the order in which they became large or were last visited.</summary>
    private readonly LinkedList<ObjectKey> _large = [];
    private readonly Dictionary<ObjectKey, LinkedListNode<ObjectKey>> _largeByKey = [];

    private long _bytes;
    private long _largeBytes;

    /// <summary>How many of the next visits are due at once, and drop every result.</summary>
    private int _droppingVisits;

    /// <summary>A role that takes this instance over from an earlier epoch replaces the callback.</summary>
    public Func<ObjectKey, ResultMark, int> Expire { private get; set; } = expire;

    public bool IsFull => _bytes > MaxBytes;

    /// <summary>Whether results remain that <see cref="DropAll"/> has made due.</summary>
    public bool IsDropping => _droppingVisits > 0;

    /// <summary>Whether <see cref="Run"/> has work to do.</summary>
    public bool IsDue => _visits.TryPeek(out var first) && (IsFull || IsDropping || first.Due <= now());

    /// <exception cref="ArgumentException">The setting is out of range.</exception>
    public static TimeSpan RetentionOf(Config paxi) =>
        OptionReader.Span(paxi, "sessions.result-retention", 1, 3_600_000);

    /// <summary>How often to check <see cref="IsDue"/>.</summary>
    public static TimeSpan IntervalOf(TimeSpan retention) =>
        TimeSpan.FromMilliseconds(Math.Clamp(retention.TotalMilliseconds / 2, 1, 1000));

    /// <summary>Notes that the object has changed, and now holds this many bytes of results.</summary>
    public void Note(ObjectKey key, int bytes)
    {
        ref var held = ref CollectionsMarshal.GetValueRefOrNullRef(_bytesByKey, key);
        if (!Unsafe.IsNullRef(ref held))
        {
            UpdateTotals(key, held, bytes);
            held = bytes;
        }
        else if (bytes > 0)
        {
            Schedule(key, bytes, mark: null);
        }
    }

    /// <summary>Makes the next runs drop all results that are held now.</summary>
    public void DropAll() => _droppingVisits = _visits.Count;

    /// <summary>Visits a limited number of the objects that are due. Returns the bytes of results dropped.</summary>
    public long Run()
    {
        var dropped = 0L;
        for (var work = 0; work < MaxBytesPerRun && IsDue;)
        {
            // Large objects free the most. They may keep half of the limit, or a flood of small results would evict
            // every large one as soon as it is made.
            if (IsFull && _largeBytes > MaxBytes / 2)
            {
                var (large, all) = (_large.First!.Value, new ResultMark { CoversAll = true });
                work += BytesPerVisit + _bytesByKey[large] + Expire(large, all);
                dropped += all.DroppedBytes;
                Note(large, 0);
                continue;
            }

            var (key, _, last) = _visits.Dequeue();
            var mark = IsFull || IsDropping ? new ResultMark { CoversAll = true } : last ?? new ResultMark();
            _droppingVisits = Math.Max(_droppingVisits - 1, 0);
            _bytesByKey.Remove(key, out var held);
            UpdateTotals(key, held, 0);
            work += BytesPerVisit + held + Expire(key, mark);
            dropped += mark.DroppedBytes;
            if (mark.KeptBytes > 0)
            {
                Schedule(key, mark.KeptBytes, mark);
            }
            else if (_visits.Count < _visits.Capacity / 4)
            {
                _visits.TrimExcess();
                _bytesByKey.TrimExcess();
            }
        }

        return dropped;
    }

    private void Schedule(ObjectKey key, int bytes, ResultMark? mark)
    {
        _bytesByKey.Add(key, bytes);
        UpdateTotals(key, 0, bytes);
        _visits.Enqueue((key, now() + retention, mark));
    }

    private void UpdateTotals(ObjectKey key, int oldBytes, int newBytes)
    {
        var (wasLarge, isLarge) = (oldBytes > MaxSmallBytes, newBytes > MaxSmallBytes);
        _bytes += newBytes - oldBytes;
        _largeBytes += (isLarge ? newBytes : 0) - (wasLarge ? oldBytes : 0);
        if (isLarge && !wasLarge)
        {
            _largeByKey.Add(key, _large.AddLast(key));
        }
        else if (wasLarge && !isLarge && _largeByKey.Remove(key, out var node))
        {
            _large.Remove(node);
        }
    }
}
