namespace Paxi.Bench.Jobs;

internal enum DataShape
{
    /// <summary>Names that differ only in a number, and values that repeat one character.</summary>
    Numbered,

    /// <summary>Random names and values, which compress poorly.</summary>
    Random,
}

/// <summary>The keys and values that every system gets, in the same random order.</summary>
internal sealed class JobData
{
    public const string Prefix = "tenant/";

    /// <summary>etcd accepts 128 operations in a transaction.</summary>
    public const int KeysPerTransaction = 100;

    public const int KeysPerPage = 1000;

    /// <summary>No interface has to escape these.</summary>
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    private const int RandomNameLength = 16;

    private readonly string[] _keys;
    private readonly string _repeated;

    public JobData(int count, int valueBytes, DataShape shape)
    {
        var random = new Random(1);
        Shape = shape;
        _repeated = new string('v', valueBytes);
        _keys = [.. Enumerable.Range(0, count).Select(Name)];
        random.Shuffle(_keys);

        string Name(int number) => shape == DataShape.Random
            ? Prefix + random.GetString(Alphabet, RandomNameLength)
            : FormattableString.Invariant($"{Prefix}{number:D8}/profile");
    }

    public DataShape Shape { get; }

    public int Count => _keys.Length;

    public int ValueBytes => _repeated.Length;

    public (string Key, string Value) this[int index] =>
        (_keys[index], Shape == DataShape.Random ? new Random(index).GetString(Alphabet, ValueBytes) : _repeated);

    public IEnumerable<(string Key, string Value)[]> Transactions() =>
        Enumerable.Range(0, Count).Select(index => this[index]).Chunk(KeysPerTransaction);
}
