using System.Globalization;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.VersionedApi;

/// <summary>
/// Turns a watch into events. The ID of an event is the cluster ID and the last revision of the store that has been
/// sent completely. Where there is no such revision, the ID is <see cref="NoPosition"/>, so that a reader who
/// reconnects still sends one and gets a reset.
/// </summary>
internal sealed class StreamedWatch(
    StoreClient store, KeyRange range, EventStream events, bool hasTotalOrder, ulong clusterId, NameBudget? names)
{
    private const string NoPosition = "none";

    private readonly string _idPrefix = DeploymentIdentity.Show(clusterId) + '-';

    public WatchProgress Progress { get; } = new();

    private WatchOptions Options =>
        new() { ProgressInterval = EventStream.MaxSilence, NameBudget = names, Progress = Progress };

    /// <summary>Ends only with an exception.</summary>
    /// <param name="lastId">The ID of the last event of an earlier connection, or null.</param>
    public async Task RunAsync(string? lastId, bool wantsState, CancellationToken cancellation)
    {
        if (RevisionOf(lastId) is { } revision)
        {
            await ResumeAsync(revision, cancellation);
        }

        var options = Options with { OnPageListed = events.KeepAliveAsync };
        var batches = wantsState
            ? StateWatch.LoadAsync(store, range, options, SendStateAsync, cancellation)
            : store.Watches.BatchesAsync(range, options, cancellation);
        await FollowAsync(batches, sendsReset: !wantsState && !string.IsNullOrEmpty(lastId));
    }

    /// <summary>Returns only if the store does not have the changes that the reader needs next.</summary>
    private async Task ResumeAsync(long revision, CancellationToken cancellation)
    {
        try
        {
            await FollowAsync(StateWatch.ResumeAsync(store, range, Options, revision, cancellation), sendsReset: false);
        }
        catch (StoreRefusedException refused) when (refused.Fault == StoreFault.Compacted)
        {
            // The caller starts again.
        }
    }

    private async Task FollowAsync(IAsyncEnumerable<WatchBatch> watch, bool sendsReset)
    {
        await using var batches = watch.GetAsyncEnumerator();
        await batches.MoveNextAsync();
        if (sendsReset)
        {
            await ResetAsync();
        }

        await events.SendAsync("ready", IdOf(batches.Current.Revision), batches.Current.IsStale);
        var wasStale = batches.Current.IsStale;
        while (await batches.MoveNextAsync())
        {
            var (changes, revision) = batches.Current;
            var isStale = batches.Current.IsStale;
            if (changes.Count == 0)
            {
                await events.SendAsync(batches.Current.HasGap ? "gap" : "progress", IdOf(revision), isStale);
                wasStale = isStale;
                continue;
            }

            events.Memory?.Hold(changes);
            for (var index = 0; index < changes.Count; index++)
            {
                var complete = index + 1 < changes.Count ? changes[index + 1].Revision - 1 : revision;
                await events.WriteAsync(changes[index], IdOf(complete));
            }

            // Only a quiet watch gets progress, and a cut-off zone may keep writing. So staleness is reported now.
            if (isStale != wasStale)
            {
                await events.SendAsync("progress", IdOf(revision), wasStale = isStale);
            }

            // A watch that loses its memory within a revision must send that revision again from its first page.
            await events.FlushAsync(keepsMemory: hasTotalOrder && changes[^1].Revision > revision);
        }
    }

    private async Task SendStateAsync(WatchBatch state)
    {
        if (state.HasGap)
        {
            await ResetAsync();
        }

        events.Memory?.Hold(state.Changes);
        foreach (var change in state.Changes.Where(static change => change.Entry is not null))
        {
            await events.WriteAsync(change, NoPosition);
        }
    }

    private Task ResetAsync() => events.SendAsync("reset", NoPosition);

    private string IdOf(long revision) => hasTotalOrder ? _idPrefix + Answers.Number(revision) : NoPosition;

    private long? RevisionOf(string? id) =>
        hasTotalOrder && id is not null && id.StartsWith(_idPrefix, StringComparison.Ordinal)
        && long.TryParse(id.AsSpan(_idPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
        && revision < long.MaxValue ? revision : null;
}
