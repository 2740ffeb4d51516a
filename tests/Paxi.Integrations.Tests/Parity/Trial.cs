using System.Collections;
using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Integrations.Tests.Parity;

/// <summary>
/// One run of a case on one protocol, under a prefix of its own. It records results as text, without what must differ
/// between two clusters: revisions, lease IDs and the wording of errors.
/// </summary>
internal sealed class Trial(IPaxiClient client, string prefix)
{
    private readonly List<string> _results = [];

    public IPaxiClient Client => client;

    public string Prefix => prefix;

    public KeyRange Range => KeyRange.Prefix(prefix);

    public string A => prefix + "a";

    public string B => prefix + "b";

    public string C => prefix + "c";

    public string Transcript => string.Join("; ", _results);

    /// <summary>The message of the last failure.</summary>
    public string Error { get; private set; } = "";

    public void Note(object? result) => _results.Add(Show(result));

    public async Task NoteAsync<T>(Task<T> call) => Note(await call);

    public async Task NoteAsync<T>(IAsyncEnumerable<T> sequence) => Note(await sequence.ToListAsync());

    /// <summary>Records only whether the call succeeds, or how it fails.</summary>
    public async Task TryAsync(Func<Task> call)
    {
        try
        {
            await call();
            Note("done");
        }
        catch (PaxiFailedException failure)
        {
            NoteOutcome(failure.Reply);
        }
    }

    /// <inheritdoc cref="TryAsync(Func{Task})"/>
    public async Task TrySendAsync(Command command) => NoteOutcome(await client.SendAsync(command));

    /// <summary>Writes the keys a, b and c, in this order.</summary>
    public async Task FillAsync()
    {
        await client.SetAsync(A, "1");
        await client.SetAsync(B, "2");
        await client.SetAsync(C, "3");
    }

    /// <summary>Starts a watch, and returns its changes once it is established.</summary>
    public async Task<IAsyncEnumerator<KeyChange>> WatchAsync(KeyRange range, bool wantsPrevious = false)
    {
        var batches = client.WatchBatchesAsync(range, new() { WantsPrevious = wantsPrevious }).GetAsyncEnumerator();
        await batches.MoveNextAsync();
        return ChangesAsync();

        async IAsyncEnumerator<KeyChange> ChangesAsync()
        {
            await using (batches)
            {
                while (await batches.MoveNextAsync())
                {
                    foreach (var change in batches.Current.Changes)
                    {
                        yield return change;
                    }
                }
            }
        }
    }

    /// <summary>Returns when the store has expired a key with this time to live.</summary>
    public async Task AwaitExpiryAsync(TimeSpan timeToLive)
    {
        var key = "clock/" + prefix;
        await using var changes = await WatchAsync(KeyRange.Of(key));
        await client.PutAsync(key, "", timeToLive);
        while ((await changes.NextAsync()).Entry is not null)
        {
            // This is the put.
        }
    }

    private static string OutcomeOf(Reply reply) => reply switch
    {
        { Outcome: Outcome.Done } => "done",
        { Store: StoreRefusal refusal } => $"refused as {refusal.Fault}",
        _ => $"{reply.Outcome} as {reply.FailureKind}",
    };

    private void NoteOutcome(Reply reply)
    {
        Note(OutcomeOf(reply));
        Error = reply.Error ?? Error;
    }

    private string Show(object? result) => result switch
    {
        null => "null",
        string text => text.Replace(prefix, "", StringComparison.Ordinal),
        ReadOnlyMemory<byte> { Length: > 100 } bytes => $"{bytes.Length} bytes from {bytes.Span[0]}",
        ReadOnlyMemory<byte> bytes => Encoding.UTF8.GetString(bytes.Span),
        Swap<string?> swap => Fields(swap.Swapped, swap.Previous),
        Swap<ReadOnlyMemory<byte>?> swap => Fields(swap.Swapped, swap.Previous),
        StoreEntry entry =>
            $"{Show(entry.Key)}={Show(entry.Value)} v{entry.Version}{(entry.Lease == 0 ? "" : " leased")}",
        KeyChange change => Fields(change.Key, change.Previous, change.Entry, change.HasGap),
        ScanResult scan => Fields(scan.Entries, scan.Count, scan.HasMore),
        PutResult put => Fields(put.Previous, put.GrantedLease != 0),
        AddResult sum => Show(sum.Value),
        DeleteResult delete => Fields(delete.Deleted, delete.Previous),
        ConditionalResult transaction => Fields(transaction.Succeeded, transaction.Results),
        Reply { Outcome: Outcome.Done, Store: { } store } => Show(store),
        Reply reply =>
            Fields(OutcomeOf(reply), reply.Value, reply.IsValueKnown, reply.Swapped, reply.Versions, reply.Parts),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(Show))}]",
        bool or int or long or TimeSpan => Convert.ToString(result, CultureInfo.InvariantCulture)!,
        _ => throw new NotSupportedException($"Say how to compare a {result.GetType().Name}."),
    };

    private string Fields(params object?[] fields) => $"({string.Join(", ", fields.Select(Show))})";
}

internal static class Enumerators
{
    public static async Task<T> NextAsync<T>(this IAsyncEnumerator<T> items) =>
        await items.MoveNextAsync() ? items.Current : throw new InvalidOperationException("The sequence has ended.");
}
