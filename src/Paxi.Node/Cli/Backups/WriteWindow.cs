using System.Diagnostics;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>A write that has been started.</summary>
/// <param name="Keys">How many keys of the file it writes.</param>
internal readonly record struct StartedWrite(Task<Reply> Reply, int Keys = 1);

/// <summary>
/// Writes the keys of a restore or an import through a sliding window of batches. The window shrinks when the cluster
/// answers slowly, so that writes are not refused as overloaded, and do not time out in a queue.
/// </summary>
/// <param name="keysInFile">The number of keys that the file has.</param>
/// <param name="start">Starts the writes of a batch, in which each key occurs once.</param>
internal sealed class WriteWindow(long keysInFile, Func<ExportedKey[], IEnumerable<StartedWrite>> start)
{
    /// <summary>How many keys may be in flight at the end of the file, when the store is fullest.</summary>
    public const int FinalKeys = 2 * KeysPerBatch;

    public const int KeysPerBatch = 128;

    private const int BytesPerBatch = 512 << 10;

    /// <summary>With this weight, the window starts with at most 256 keys, and grows to at most 4,096.</summary>
    private const int WeightPerKey = 2 << 10;

    /// <summary>
    /// A write in flight counts more against the quota than its key does later. Keys that are not yet sent leave room
    /// for that, so a file that fits with <see cref="FinalKeys"/> also fits with the larger window.
    /// </summary>
    private const int UnsentKeysPerWrite = 4;

    private readonly CongestionWindow _congestion = new(timeout: TimeSpan.Zero);
    private readonly List<Task<FinishedBatch>> _batches = [];
    private readonly HashSet<string> _keysInFlight = new(StringComparer.Ordinal);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private long _weightInFlight;
    private long _sentKeys;
    private Reply? _stop;

    /// <summary>How many keys are known to be written or skipped.</summary>
    public long Done { get; private set; }

    /// <inheritdoc cref="WriteAsync(IEnumerable{ExportedKey})"/>
    public async Task<Reply?> WriteAsync(ExportSource source) =>
        await WriteAsync(source.Entries()) ?? await WriteAsync(source.Waiters());

    /// <summary>Starts no batch after a write has not succeeded, and always waits for those in flight.</summary>
    /// <returns>Null if all writes succeeded. An unknown outcome takes precedence over a failure.</returns>
    public async Task<Reply?> WriteAsync(IEnumerable<ExportedKey> entries)
    {
        try
        {
            foreach (var batch in Batches(entries))
            {
                var weight = batch.Sum(static entry => (long)WeightPerKey + entry.Key.Length + entry.Value.Length);
                while (_batches.Exists(static sent => sent.IsCompleted) || !Admits(batch, weight))
                {
                    await FinishBatchAsync();
                }

                if (_stop is not null)
                {
                    break;
                }

                _keysInFlight.UnionWith(batch.Select(static entry => entry.Key));
                _weightInFlight += weight;
                _sentKeys += batch.Length;
                _batches.Add(SendAsync(batch, weight, _weightInFlight));
            }
        }
        catch (Exception problem) when (problem is InvalidDataException or IOException)
        {
            Stop(Replies.Failed($"the file was verified, but cannot be read again: {problem.Message}"));
        }

        while (_batches.Count > 0)
        {
            await FinishBatchAsync();
        }

        return _stop;
    }

    /// <summary>Keeps only a key's last line in each batch, because a transaction cannot write a key twice.</summary>
    private static IEnumerable<ExportedKey[]> Batches(IEnumerable<ExportedKey> entries)
    {
        var batch = new OrderedDictionary<string, ExportedKey>(StringComparer.Ordinal);
        var bytes = 0;
        foreach (var entry in entries)
        {
            if (batch.Count == KeysPerBatch || (batch.Count > 0 && bytes + entry.Value.Length > BytesPerBatch))
            {
                yield return [.. batch.Values];
                batch.Clear();
                bytes = 0;
            }

            batch[entry.Key] = entry;
            bytes += entry.Value.Length;
        }

        if (batch.Count > 0)
        {
            yield return [.. batch.Values];
        }
    }

    private bool Admits(ExportedKey[] batch, long weight)
    {
        if (_batches.Count == 0)
        {
            return true;
        }

        if (_weightInFlight + weight > _congestion.LimitAt(_clock.Elapsed.Ticks))
        {
            return false;
        }

        var unsentKeys = keysInFile - _sentKeys - batch.Length;
        if (_keysInFlight.Count + batch.Length > FinalKeys + (unsentKeys / UnsentKeysPerWrite))
        {
            return false;
        }

        // Writes in flight may take effect in any order, and a key must end with the value of its last line.
        return !Array.Exists(batch, entry => _keysInFlight.Contains(entry.Key));
    }

    private async Task<FinishedBatch> SendAsync(ExportedKey[] batch, long weight, long weightInFlight)
    {
        var sentAt = _clock.Elapsed;
        StartedWrite[] writes = [.. start(batch)];
        await Task.WhenAll(writes.Select(static write => write.Reply));
        return new(batch, writes, weight, weightInFlight, _clock.Elapsed - sentAt);
    }

    private async Task FinishBatchAsync()
    {
        var first = await Task.WhenAny(_batches);
        _batches.Remove(first);
        var batch = await first;
        _keysInFlight.ExceptWith(batch.Entries.Select(static entry => entry.Key));
        _weightInFlight -= batch.Weight;
        _congestion.OnAnswered(batch.Weight, batch.WeightInFlight, batch.Latency.Ticks, _clock.Elapsed.Ticks);
        foreach (var write in batch.Writes)
        {
            var reply = await write.Reply;
            if (reply.Outcome == Outcome.Done)
            {
                Done += write.Keys;
            }
            else
            {
                Stop(reply);
            }
        }
    }

    private void Stop(Reply reply)
    {
        if (_stop is null || (_stop.Outcome == Outcome.Failed && reply.Outcome == Outcome.Unknown))
        {
            _stop = reply;
        }
    }

    /// <param name="WeightInFlight">The weight that was in flight when it was sent, including its own.</param>
    private sealed record FinishedBatch(
        ExportedKey[] Entries, StartedWrite[] Writes, long Weight, long WeightInFlight, TimeSpan Latency);
}
