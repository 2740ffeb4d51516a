using System.Buffers.Binary;
using BenchmarkDotNet.Attributes;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Bench.Processes;

namespace Paxi.Bench.Micro;

/// <summary>
/// Measures a durable commit, which an acceptor waits for before it votes. Keys are reused, to bound the in-memory
/// journal. The disk journal is in the temporary directory, so its syncs cost nothing if that is a RAM disk.
/// </summary>
[MemoryDiagnoser]
public class JournalBenchmark : IDisposable
{
    private const byte Table = 1;
    private const int Keys = 4_096;
    private const int ValueBytes = 200;

    private readonly byte[] _value = new byte[ValueBytes];
    private readonly AutoResetEvent _done = new(initialState: false);
    private JournalException? _fault;
    private TemporaryDirectory? _directory;
    private MemoryJournalStore? _memory;
    private RocksDbJournalStore? _disk;
    private int _next;

    /// <summary>The number of records in each commit.</summary>
    [Params(1, 100)]
    public int Records { get; set; }

    [GlobalSetup]
    public void Open()
    {
        _directory = new TemporaryDirectory(null);
        _memory = new MemoryJournalStore();
        _disk = new RocksDbJournalStore(Path.Combine(_directory.Path, "journal"), new JournalIdentity(new ReplicaId(1, 1), "micro"));
    }

    [GlobalCleanup]
    public void Dispose()
    {
        _memory?.Dispose();
        _disk?.Dispose();
        _directory?.Dispose();
        _done.Dispose();
        GC.SuppressFinalize(this);
    }

    [Benchmark(Baseline = true)]
    public void Memory() => Commit(_memory!);

    [Benchmark]
    public void Disk() => Commit(_disk!);

    /// <summary>Counts the durable records in each journal.</summary>
    internal (int Memory, int Disk) CountDurable() => (CountDurable(_memory!), CountDurable(_disk!));

    private static int CountDurable(IJournalStore store) => store.ReadDurable(Table).Count();

    private void Commit(IJournalStore store)
    {
        var writes = new JournalWrite[Records];
        for (var index = 0; index < writes.Length; index++)
        {
            var key = new byte[sizeof(int)];
            BinaryPrimitives.WriteInt32BigEndian(key, _next++ % Keys);
            writes[index] = JournalWrite.Put(Table, key, _value);
        }

        store.Commit(writes, fault =>
        {
            _fault = fault;
            _done.Set();
        });
        _done.WaitOne();
        if (_fault is not null)
        {
            throw _fault;
        }
    }
}
