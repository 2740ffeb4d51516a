using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Abd;

/// <summary>
/// The durable registers of one replica, and its generation: the counter that decides when tombstones may be removed
/// (see AbdMessages.cs). Each change has two steps: one method produces the journal writes, and another applies the
/// change when they are durable. Until then, only the version of a pending write is known.
/// </summary>
internal sealed class RegisterTable
{
    private const byte RegisterRows = 1;
    private const byte StateRows = 2;

    /// <summary>The maximum size of an encoded version.</summary>
    private const int VersionBytes = 28;

    /// <summary>The approximate memory overhead of a register, without its key and command.</summary>
    private const int RowBytes = 192;

    /// <summary>A key that sorts after every object key.</summary>
    private static readonly byte[] AfterAllKeys = [.. Enumerable.Repeat(byte.MaxValue, 4096)];

    private static readonly byte[] GenerationKey = [0];

    private readonly Dictionary<ObjectKey, Register> _registers = [];
    private readonly Dictionary<ObjectKey, RegisterVersion> _pending = [];
    private readonly SortedSet<ObjectKey> _deleted = [];
    private readonly IJournalStore _store;

    /// <summary>The highest generation that is durable or being written.</summary>
    private long _nextGeneration;

    public RegisterTable(IJournalStore store)
    {
        _store = store;
        _nextGeneration = Generation = FindGeneration(store);
        foreach (var (key, value) in store.Read(RegisterRows))
        {
            var reader = new WireReader(value);
            Set(new Register(new ObjectKey(key), AbdWire.ReadVersion(ref reader), reader.Raw(reader.Remaining)));
        }
    }

    /// <summary>The durable generation, which never falls. It is 0 until a new voter learns it from peers.</summary>
    public long Generation { get; private set; }

    /// <summary>All registers, including tombstones, sorted by key.</summary>
    public IEnumerable<Register> All => _registers.Values.OrderBy(static register => register.Object);

    /// <summary>The keys of all registers, unsorted.</summary>
    public IEnumerable<ObjectKey> Keys => _registers.Keys;

    public int Count => _registers.Count;

    /// <summary>The approximate memory use of all registers.</summary>
    public long Bytes { get; private set; }

    /// <summary>The tombstones, sorted by key.</summary>
    public IEnumerable<Register> Deleted => _deleted.Select(Find);

    public int DeletedCount => _deleted.Count;

    /// <summary>The generation that is on the disk.</summary>
    public static long FindGeneration(IJournalStore store) => store.Read(StateRows).Select(static row => JournalKey.ToInt64(row.Value)).FirstOrDefault();

    public Register Find(ObjectKey key) => _registers.TryGetValue(key, out var found) ? found : new Register(key, default, ReadOnlyMemory<byte>.Empty);

    /// <summary>Discards all registers. Call <see cref="Reach"/> when the returned writes are durable.</summary>
    /// <param name="generation">0 for a replica without a vote.</param>
    public JournalWrite[] Begin(long generation)
    {
        if (generation > 0 && Generation > 0)
        {
            throw new InvariantException(
                "a voter never discards its registers", $"it would begin again in generation {generation}");
        }

        _registers.Clear();
        _pending.Clear();
        _deleted.Clear();
        (_nextGeneration, Generation, Bytes) = (generation, 0, 0);
        return [JournalWrite.DeleteRange(RegisterRows, default, AfterAllKeys),
            JournalWrite.Put(StateRows, GenerationKey, JournalKey.Of(generation))];
    }

    /// <summary>Adds a write that advances the generation, if needed. Call <see cref="Reach"/> afterwards.</summary>
    public void AdvanceGeneration(long generation, List<JournalWrite> writes)
    {
        if (generation > _nextGeneration && Generation > 0)
        {
            _nextGeneration = generation;
            writes.Add(JournalWrite.Put(StateRows, GenerationKey, JournalKey.Of(generation)));
        }
    }

    /// <summary>Applies a generation that has become durable.</summary>
    public void Reach(long generation) => Generation = Math.Max(Generation, generation);

    /// <summary>Adds a write of the register, unless an equal or higher version is stored or pending.</summary>
    /// <returns>The register to pass to <see cref="Set"/> when it is durable; null if nothing was added.</returns>
    public Register? Store(in Register register, List<JournalWrite> writes)
    {
        if (register.Version <= (_pending.TryGetValue(register.Object, out var newest) ? newest : Find(register.Object).Version))
        {
            return null;
        }

        // The command is copied, because a slice would keep the whole network frame in memory.
        var command = register.Command.GetValueOrDefault();
        var row = new WireWriter(VersionBytes + command.Length);
        AbdWire.WriteVersion(register.Version, row);
        var start = row.Length;
        row.Raw(command.Span);
        writes.Add(JournalWrite.Put(RegisterRows, register.Object.Bytes, row.WrittenMemory));
        _pending[register.Object] = register.Version;
        return register with { Command = row.WrittenMemory[start..] };
    }

    /// <summary>Applies a version that has become durable.</summary>
    public void Set(in Register register)
    {
        var isKnown = _registers.TryGetValue(register.Object, out var before);
        if (isKnown && register.Version < before.Version)
        {
            throw new InvariantException(
                "a register's version never decreases", $"it would fall from {before.Version} to {register.Version}");
        }

        if (_pending.TryGetValue(register.Object, out var newest) && newest == register.Version)
        {
            _pending.Remove(register.Object);
        }

        Bytes += register.Size - (isKnown ? before.Size : -RowBytes);
        _registers[register.Object] = register;
        if (register.IsDeleted)
        {
            _deleted.Add(register.Object);
        }
        else if (_deleted.Count > 0)
        {
            _deleted.Remove(register.Object);
        }
    }

    /// <summary>Adds the deletion of a tombstone that is still current. Call <see cref="Remove"/> afterwards.</summary>
    public bool Forget(in Register deleted, List<JournalWrite> writes)
    {
        var isCurrent = IsCurrentTombstone(deleted);
        if (isCurrent)
        {
            writes.Add(JournalWrite.Delete(RegisterRows, deleted.Object.Bytes));
        }

        return isCurrent;
    }

    /// <summary>Applies a tombstone's durable deletion, unless a newer version has arrived meanwhile.</summary>
    public void Remove(in Register deleted)
    {
        if (IsCurrentTombstone(deleted))
        {
            Bytes -= _registers.Remove(deleted.Object, out var last) ? RowBytes + last.Size : 0;
            _deleted.Remove(deleted.Object);
        }
    }

    /// <summary>
    /// The keys after the given one, or all keys if it is null, in ascending order. Each comes with the number of bytes
    /// that were read for it, including its value.
    /// </summary>
    public IEnumerable<(Register Name, int Read)> NamesAfter(ObjectKey? after) =>
        _store.ReadDurable(RegisterRows, after.GetValueOrDefault().Bytes)
            .Select(static row => (Name: new Register(new ObjectKey(row.Key), default, null), Read: row.Key.Length + row.Value.Length)).SkipWhile(row => row.Name.Object == after);

    private bool IsCurrentTombstone(in Register deleted) =>
        Find(deleted.Object) is { IsDeleted: true } last && last.Version == deleted.Version
        && !_pending.ContainsKey(deleted.Object);
}

/// <summary>Generations. The upper half of a version number is the generation in which it was chosen.</summary>
internal static class Generations
{
    private const int CounterBits = 32;

    public static long Of(RegisterVersion version) => version.Number >> CounterBits;

    /// <summary>A version number above the one that was found, in at least the given generation.</summary>
    public static long Next(RegisterVersion found, long generation) => Math.Max(found.Number, generation << CounterBits) + 1;

    /// <summary>Whether a replica in the generation <c>own</c> refuses versions of <c>generation</c>.</summary>
    public static bool IsRefused(long generation, long own) => generation < own - 1;
}
