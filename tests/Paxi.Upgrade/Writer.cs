namespace Paxi.Upgrade;

internal sealed class Key(string name)
{
    public string Name { get; } = name;

    public long Acknowledged { get; set; }

    public long? Unknown { get; set; }

    public bool MayHold(long value) => value == Acknowledged || value == Unknown;

    public override string ToString() =>
        Unknown is null ? $"{Acknowledged}" : $"{Acknowledged}, and {Unknown} with unknown outcome,";
}

internal sealed class Writer(int number, IClient client, Replicas replicas, Progress progress)
{
    private const int OpenKeys = 40;
    private const int WritesPerRead = 16;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly Key[] _open =
        [.. Enumerable.Range(0, OpenKeys).Select(place => new Key($"{PrefixOf(number)}{place}"))];

    private readonly List<Key> _closed = [];

    /// <summary>Those that were written. To be read when the writer has ended.</summary>
    public IEnumerable<Key> Keys => _closed.Concat(_open).Where(static key => key.Acknowledged > 0 || key.Unknown > 0);

    public static string PrefixOf(int number) => $"w{number}-";

    public async Task RunAsync(CancellationToken stop)
    {
        await using var end = client;
        for (var turn = 0; !stop.IsCancellationRequested; turn++)
        {
            var key = _open[turn % OpenKeys];
            var value = key.Acknowledged + 1;
            var outcome = await client.WriteAsync(key.Name, value);
            progress.Note(outcome);
            if (outcome == Outcome.Done)
            {
                key.Acknowledged = value;
                if (turn % WritesPerRead == 0
                    && await replicas.ReadAsync(turn / WritesPerRead % Deployment.Count, key.Name) is { } read
                    && read != value)
                {
                    progress.Problem($"{progress.Event} {key.Name} was read as {read} when {value} was acknowledged");
                }

                continue;
            }

            if (outcome == Outcome.Unknown)
            {
                key.Unknown = value;
                _closed.Add(key);
                _open[turn % OpenKeys] = new Key($"{key.Name}+");
            }

            await Task.Delay(Pause, CancellationToken.None);
        }
    }
}
