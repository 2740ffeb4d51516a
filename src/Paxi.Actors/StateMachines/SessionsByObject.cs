using System.Runtime.CompilerServices;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Stores the client sessions of every object, in one of two forms. A few sessions are a byte array in their encoded
/// form (<see cref="PackedSessions"/>). Beyond its size limit, they are an <see cref="ObjectSessions"/>. Both are
/// stored as <see cref="object"/>, because a wrapper would cost memory for every key.
/// </summary>
/// <param name="store">The store whose quota counts the sessions; null for a custom state machine.</param>
/// <param name="writer">A shared scratch buffer.</param>
internal sealed class SessionsByObject(KeyValueStore? store, int maxSessions, WireWriter writer)
{
    private readonly Dictionary<ObjectKey, object> _objects = [];

    public int MaxSessions => maxSessions;

    public static int BytesOf(ObjectKey key, object? sessions) => sessions switch
    {
        byte[] packed when !ReferenceEquals(packed, PackedSessions.None) => key.Length + packed.Length,
        ObjectSessions large => key.Length + large.Bytes,
        _ => 0,
    };

    public int BytesOf(ObjectKey key) => BytesOf(key, Find(key));

    /// <summary>Returns the sessions in either form, or null if the object has none.</summary>
    public object? Find(ObjectKey key) => _objects.GetValueOrDefault(key);

    /// <summary>Stores sessions whose change in size the caller passes to <see cref="CountBytes"/>.</summary>
    public void SetUncounted(ObjectKey key, object sessions) => _objects[key] = sessions;

    public void CountBytes(long change) => store?.ObjectBytes += change;

    public void Remove(ObjectKey key) => Replace(key, sessions: null);

    public bool HasEvictedSessions(ObjectKey key) =>
        ((Find(key) as ObjectSessions)?.Floor ?? PackedSessions.Find(PackedOf(key), id: 0).Floor) > 0;

    public int CountOf(ObjectKey key) => Find(key) switch
    {
        ObjectSessions large => large.Count,
        byte[] packed => PackedSessions.Find(packed, id: 0).Count,
        _ => 0,
    };

    public long TrimmedIn(ObjectKey key) =>
        (Find(key) as ObjectSessions)?.TrimmedIn ?? PackedSessions.TrimmedIn(PackedOf(key));

    public void Trim(ObjectKey key, IReadOnlyList<KeyValuePair<ulong, long>> retired, long epoch)
    {
        // Large sessions are changed in place, so their bytes must leave the quota first.
        var sessions = Unpacked(key);
        Remove(key);
        sessions.Trim(retired, epoch);
        Restore(key, sessions);
    }

    public ObjectSessions Unpacked(ObjectKey key) => Find(key) as ObjectSessions ?? Unpack(PackedOf(key));

    public ObjectSessions Unpack(ReadOnlyMemory<byte> packed)
    {
        var reader = new WireReader(packed);
        return ObjectSessions.Read(ref reader, maxSessions);
    }

    public void WriteTo(ObjectKey key, WireWriter output)
    {
        if (Find(key) is ObjectSessions large)
        {
            large.Write(output.Buffer);
        }
        else
        {
            output.Raw(PackedOf(key));
        }
    }

    /// <summary>Replaces the object's sessions, in the form that suits their size.</summary>
    public void Restore(ObjectKey key, ObjectSessions sessions)
    {
        writer.Clear();
        sessions.Write(writer.Buffer);
        if (writer.WrittenSpan.SequenceEqual(PackedSessions.None))
        {
            Remove(key);
            return;
        }

        Replace(key, writer.Length <= PackedSessions.MaxBytes ? writer.ToArray() : sessions);
    }

    public int ResultBytes(ObjectKey key) => Find(key) switch
    {
        ObjectSessions large => large.ResultBytes,
        byte[] packed => ObjectResults.Measure(packed),
        _ => 0,
    };

    public bool HasExpiredResults(ObjectKey key, ResultMark mark)
    {
        var trial = new ResultMark { CoversAll = mark.CoversAll, Covered = mark.Covered };
        WriteUnexpired(key, trial);
        return trial.DroppedBytes > 0;
    }

    public void ExpireResults(ObjectKey key, ResultMark mark)
    {
        WriteUnexpired(key, mark);

        // The buffers of large sessions may still have results that were acknowledged, so they are always replaced.
        if (mark.DroppedBytes > 0 || Find(key) is ObjectSessions)
        {
            Replace(key, writer.Length <= PackedSessions.MaxBytes ? writer.ToArray() : Unpack(writer.WrittenMemory));
        }
    }

    /// <summary>Fills the writer with the object's sessions, without the results that the mark covers.</summary>
    private void WriteUnexpired(ObjectKey key, ResultMark mark)
    {
        var large = Find(key) as ObjectSessions;
        writer.Clear();
        large?.Write(writer.Buffer);
        var reader = new WireReader(large is null ? PackedOf(key) : writer.ToArray());
        writer.Clear();
        ObjectResults.Expire(ref reader, mark, writer);
    }

    private void Replace(ObjectKey key, object? sessions)
    {
        CountBytes(BytesOf(key, sessions) - BytesOf(key));
        if (sessions is null)
        {
            _objects.Remove(key);
        }
        else
        {
            _objects[key] = sessions;
        }
    }

    private byte[] PackedOf(ObjectKey key) =>
        _objects.TryGetValue(key, out var packed) ? Unsafe.As<byte[]>(packed) : PackedSessions.None;
}
