using System.Collections.Concurrent;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>Reads a mirror in the background, and checks each snapshot against the previous one.</summary>
internal sealed class MirrorListener : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopped = new();
    private readonly Task _listening;

    public MirrorListener(IPaxiClient client, string prefix) =>
        _listening = ListenAsync(client.MirrorAsync(prefix, _stopped.Token));

    public ConcurrentQueue<MirrorSnapshot> Snapshots { get; } = new();

    public IEnumerable<KeyChange> Changes => Snapshots.SelectMany(static snapshot => snapshot.Changes);

    /// <summary>The state and the entries, such as <c>Ready p/a=1 p/b=2</c>.</summary>
    public static string Show(MirrorSnapshot snapshot) => string.Join(
        ' ', snapshot.Entries.Values.Select(static entry => $"{entry.Key}={entry.Text}").Prepend($"{snapshot.State}"));

    /// <summary>Waits until the latest snapshot is shown as this text.</summary>
    public Task UntilAsync(string expected) => new Paxi.Tests.Polling(Eventually.WaitTimeout, IntervalMilliseconds: 20)
    {
        Report = failure => Task.FromResult($"{failure}\n{string.Join('\n', Snapshots.TakeLast(9).Select(Show))}"),
    }.UntilAsync(
        async () =>
        {
            await (_listening.IsCompleted ? _listening : Task.CompletedTask);
            return Snapshots.LastOrDefault() is { } last && Show(last) == expected;
        },
        expected);

    public async ValueTask DisposeAsync()
    {
        await _stopped.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _listening.WaitAsync(Eventually.WaitTimeout));
        _stopped.Dispose();
    }

    private async Task ListenAsync(IAsyncEnumerable<MirrorSnapshot> mirror)
    {
        var checks = new SnapshotChecks();
        await foreach (var snapshot in mirror)
        {
            checks.Add(snapshot);
            Snapshots.Enqueue(snapshot);
        }
    }
}
