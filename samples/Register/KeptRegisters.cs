using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace RegisterSample;

/// <summary>The registers of one replica: of each object the greatest version that it was given.</summary>
/// <param name="context">Of the role.</param>
internal sealed class KeptRegisters(ReplicaContext context)
{
    private const byte Table = 4;

    private readonly ReplicaContext _context = context;

    /// <summary>What is on the disk, and the greatest version that is on its way there.</summary>
    private readonly SortedDictionary<ObjectKey, (Register Kept, RegisterVersion Newest)> _registers = [];

    public int Count => _registers.Count;

    /// <summary>Those that are on the disk.</summary>
    public IEnumerable<Register> All => _registers.Values
        .Select(static register => register.Kept)
        .Where(static register => register.Version.Number > 0);

    /// <summary>What the disk has, at a start.</summary>
    public void Read()
    {
        foreach (var (_, value) in _context.Store.Read(Table))
        {
            var reader = new WireReader(value);
            Keep(Register.Read(ref reader));
        }
    }

    public Register Find(ObjectKey key) =>
        _registers.TryGetValue(key, out var found) ? found.Kept : new Register(key, default, default);

    /// <summary>The greatest version that this replica was given.</summary>
    public RegisterVersion NewestOf(ObjectKey key) =>
        _registers.TryGetValue(key, out var found) ? found.Newest : default;

    /// <summary>It is on the disk. Only now anybody may hear of it.</summary>
    public void Keep(Register register)
    {
        var newest = _registers.TryGetValue(register.Object, out var known) ? known.Newest : default;
        if (register.Version > known.Kept.Version)
        {
            _registers[register.Object] = (register, newest > register.Version ? newest : register.Version);
            _context.Observer.Holds(_context.Self, register.Object.ToString(), register.Version);
        }
    }

    /// <summary>Writes what is later than what was given before; <see cref="Persisted"/> follows.</summary>
    public void Write(Store store)
    {
        var writes = new List<JournalWrite>();
        foreach (var register in store.Registers)
        {
            var (kept, newest) = _registers.GetValueOrDefault(register.Object);
            if (register.Version > newest)
            {
                _registers[register.Object] =
                    (kept.Version.Number > 0 ? kept : new Register(register.Object, default, default),
                    register.Version);
                var writer = new WireWriter();
                register.WriteTo(writer);
                writes.Add(JournalWrite.Put(Table, register.Object.Bytes, writer.WrittenMemory));
            }
        }

        // Behind all that was written before, also when there is nothing to write.
        _context.Journal.Tell(new Persist([.. writes], store));
    }
}
