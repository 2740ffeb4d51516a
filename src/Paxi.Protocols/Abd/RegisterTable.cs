using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Shared;

namespace Paxi.Protocols.Abd;

/// <summary>
/// The registers of one replica, and the generation in which it is. What it tells is on the disk; of what is on its way there it knows the version alone. So each change comes in two steps: the writes for the journal, and, when
/// they are durable, the change itself.
/// </summary>
internal sealed class RegisterTable
{
    private const byte RegisterRows = 1;
    private const byte StateRows = 2;

    /// <summary>Of a version, at most.</summary>
    private const int VersionBytes = 28;

    /// <summary>About what a register takes in memory beside its name and its command.</summary>
    private const int RowBytes = 192;

    /// <summary>Behind every name of an object.</summary>
    private static readonly byte[] End = [.. Enumerable.Repeat(byte.MaxValue, 4096)];

    private static readonly byte[] GenerationKey = [0];

    private readonly Dictionary<ObjectKey, Register> _registers = [];
    private readonly Dictionary<ObjectKey, RegisterVersion> _underWay = [];
    private readonly SortedSet<ObjectKey> _deleted = [];
    private readonly IJournalStore _store;

    /// <summary>The latest that is on its way to the disk, or there.</summary>
    private long _next;

    public RegisterTable(IJournalStore store)
    {
        _store = store;
        _next = Generation = FindGeneration(store);
        foreach (var (key, value) in store.Read(RegisterRows))
        {
            var reader = new WireReader(value);
            Set(new Register(new ObjectKey(key), AbdWire.ReadVersion(ref reader), reader.Raw(reader.Remaining)));
        }
    }

    /// <summary>Durable; it never falls. 0 until this replica has begun: a new voter must know the others' first.</summary>
    public long Generation { get; private set; }

    /// <summary>All registers in the order of their names, deletions among them.</summary>
    public IEnumerable<Register> All => _registers.Values.OrderBy(static register => register.Object);

    /// <summary>Of all registers, in no order.</summary>
    public IEnumerable<ObjectKey> Keys => _registers.Keys;

    public int Count => _registers.Count;

    /// <summary>About what all registers take in memory.</summary>
    public long Bytes { get; private set; }

    /// <summary>Those whose last version is a deletion, in the order of their names.</summary>
    public IEnumerable<Register> Deleted => _deleted.Select(Find);

    public int DeletedCount => _deleted.Count;

    /// <summary>The generation that is on the disk.</summary>
    public static long FindGeneration(IJournalStore store) => store.Read(StateRows).Select(static row => JournalKey.ToInt64(row.Value)).FirstOrDefault();

    public Register Find(ObjectKey key) => _registers.TryGetValue(key, out var found) ? found : new Register(key, default, ReadOnlyMemory<byte>.Empty);

    /// <summary>Begins anew, with nothing. <see cref="Reach"/> follows.</summary>
    /// <param name="generation">0 for a replica without a vote.</param>
    public JournalWrite[] Begin(long generation)
    {
        if (generation > 0 && Generation > 0)
        {
            throw new InvariantException(
                "a voter never discards its registers", $"it would begin again in generation {generation}");
        }

        _registers.Clear();
        _underWay.Clear();
        _deleted.Clear();
        (_next, Generation, Bytes) = (generation, 0, 0);
        return [JournalWrite.DeleteRange(RegisterRows, default, End), JournalWrite.Put(StateRows, GenerationKey, JournalKey.Of(generation))];
    }

    /// <summary>Adds what moves this replica on to that generation; nothing when it is there, or on its way. <see cref="Reach"/> follows.</summary>
    public void MoveOn(long generation, List<JournalWrite> writes)
    {
        if (generation > _next && Generation > 0)
        {
            _next = generation;
            writes.Add(JournalWrite.Put(StateRows, GenerationKey, JournalKey.Of(generation)));
        }
    }

    /// <summary>That generation is durable.</summary>
    public void Reach(long generation) => Generation = Math.Max(Generation, generation);

    /// <summary>Adds what stores the register, unless as late a version is here or on its way.</summary>
    /// <returns>What <see cref="Set"/> gets when it is durable; null when there is nothing to store.</returns>
    public Register? Store(in Register register, List<JournalWrite> writes)
    {
        if (register.Version <= (_underWay.TryGetValue(register.Object, out var newest) ? newest : Find(register.Object).Version))
        {
            return null;
        }

        // What came in a message is copied: it would hold the whole frame.
        var command = register.Command.GetValueOrDefault();
        var row = new WireWriter(VersionBytes + command.Length);
        AbdWire.WriteVersion(register.Version, row);
        var start = row.Length;
        row.Raw(command.Span);
        writes.Add(JournalWrite.Put(RegisterRows, register.Object.Bytes, row.WrittenMemory));
        _underWay[register.Object] = register.Version;
        return register with { Command = row.WrittenMemory[start..] };
    }

    /// <summary>This version is durable.</summary>
    public void Set(in Register register)
    {
        var isKnown = _registers.TryGetValue(register.Object, out var before);
        if (isKnown && register.Version < before.Version)
        {
            throw new InvariantException(
                "a register's version never decreases", $"it would fall from {before.Version} to {register.Version}");
        }

        if (_underWay.TryGetValue(register.Object, out var newest) && newest == register.Version)
        {
            _underWay.Remove(register.Object);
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

    /// <summary>Adds what forgets this deletion, if it is the last version here; <see cref="Remove"/> follows when that is durable.</summary>
    public bool Forget(in Register deleted, List<JournalWrite> writes)
    {
        var isLast = IsLast(deleted);
        if (isLast)
        {
            writes.Add(JournalWrite.Delete(RegisterRows, deleted.Object.Bytes));
        }

        return isLast;
    }

    /// <summary>It is gone from the disk. A version that came meanwhile follows there, and here.</summary>
    public void Remove(in Register deleted)
    {
        if (IsLast(deleted))
        {
            Bytes -= _registers.Remove(deleted.Object, out var last) ? RowBytes + last.Size : 0;
            _deleted.Remove(deleted.Object);
        }
    }

    /// <summary>The objects behind that one, by their names alone and in their order; all when it is null. With each the bytes that were read for it, which are those of its value too.</summary>
    public IEnumerable<(Register Name, int Read)> NamesAfter(ObjectKey? after) =>
        _store.ReadDurable(RegisterRows, after.GetValueOrDefault().Bytes)
            .Select(static row => (Name: new Register(new ObjectKey(row.Key), default, null), Read: row.Key.Length + row.Value.Length)).SkipWhile(row => row.Name.Object == after);

    private bool IsLast(in Register deleted) => Find(deleted.Object) is { IsDeleted: true } last && last.Version == deleted.Version && !_underWay.ContainsKey(deleted.Object);
}

/// <summary>A version's number says in its upper half in which generation it was chosen.</summary>
internal static class Generations
{
    private const int CounterBits = 32;

    public static long Of(RegisterVersion version) => version.Number >> CounterBits;

    /// <summary>The number of a version that is later than the one that was found, chosen in that generation.</summary>
    public static long Next(RegisterVersion found, long generation) => Math.Max(found.Number, generation << CounterBits) + 1;

    /// <summary>Whether a replica in the one generation refuses to store what is of the other.</summary>
    public static bool IsRefused(long generation, long own) => generation < own - 1;
}
