using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Scheduling;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Administration;

/// <summary>Reads a point-in-time snapshot (<see cref="RangeSnapshot"/>) for a backup or an export.</summary>
/// <param name="local">A client that sends its requests only to the local replica.</param>
/// <param name="stores">The stores of the replica's current roles.</param>
internal sealed class RangeSnapshotReader(
    ActorSystem system, IPaxiClient local, Func<IEnumerable<KeyValueStore>> stores)
{
    /// <summary>How long a replica that is behind may take to reach the requested revision.</summary>
    public static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan PageTimeout = TimeSpan.FromSeconds(30);

    private const int MaxReaders = 4;
    private const int PageBytes = 1 << 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Counted separately, so that users who are limited to some keys cannot prevent a backup.</summary>
    private readonly StrongBox<int> _backups = new(), _exports = new();

    /// <summary>Reads a range at <paramref name="minRevision"/> or a later one, in at least one page.</summary>
    /// <exception cref="IOException">The replica cannot serve the snapshot, or fails before the last page.</exception>
    public async IAsyncEnumerable<RangeSnapshotPage> ReadAsync(
        KeyRange range, long minRevision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var (readers, kind) = range == KeyRange.All ? (_backups, "backups") : (_exports, "exports of a range");
        IActorRef? reader = null;
        try
        {
            if (Interlocked.Increment(ref readers.Value) > MaxReaders)
            {
                throw new IOException($"it is already serving {MaxReaders} {kind}");
            }

            await CatchUpAsync(minRevision, cancellation);
            reader = system.ActorOf(
                Props.Create(() => new ReaderActor(stores, range, minRevision)).WithDispatcher(Dispatchers.Roles));
            for (var hasMore = true; hasMore;)
            {
                (var page, hasMore) = await NextAsync(reader, cancellation);
                yield return page;
            }
        }
        finally
        {
            Interlocked.Decrement(ref readers.Value);
            if (reader is not null)
            {
                system.Stop(reader);
            }
        }
    }

    private static async Task<Answer> NextAsync(IActorRef reader, CancellationToken cancellation)
    {
        try
        {
            // The continuation must not run on the thread of the roles.
            return await reader.Ask<Answer>(new NextPage(), PageTimeout, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        catch (AskTimeoutException)
        {
            throw new IOException("the replica did not answer in time");
        }
    }

    /// <summary>Polls through a client, so a replica that must not serve reads sends no keys either.</summary>
    private async Task CatchUpAsync(long revision, CancellationToken cancellation)
    {
        var status = new GetStoreStatus { Mode = ReadMode.Any, Timeout = CatchUpTimeout };
        for (var start = Stopwatch.GetTimestamp(); ; await Task.Delay(PollInterval, cancellation))
        {
            var reply = await local.SendAsync(status, cancellation);
            if (reply.Store is not StoreStatus store)
            {
                throw new IOException(reply.Error);
            }

            if (store.Revision >= revision)
            {
                return;
            }

            if (Stopwatch.GetElapsedTime(start) > CatchUpTimeout)
            {
                throw new IOException($"it is at revision {store.Revision}, behind {revision}");
            }
        }
    }

    private sealed record NextPage : INoSerializationVerificationNeeded;

    private sealed record Answer(RangeSnapshotPage Page, bool HasMore) : INoSerializationVerificationNeeded;

    /// <summary>It runs on the dispatcher of the roles, so no command executes while it reads.</summary>
    private sealed class ReaderActor(Func<IEnumerable<KeyValueStore>> stores, KeyRange range, long minRevision)
        : UntypedActor
    {
        private RangeSnapshot? _snapshot;

        protected override void OnReceive(object message)
        {
            try
            {
                _snapshot ??= stores().LastOrDefault()
                    ?.SnapshotRange(range, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8);
                Sender.Tell(_snapshot?.Revision >= minRevision
                    ? new Answer(_snapshot.Read(PageBytes), _snapshot.HasMore)
                    : throw new IOException("the replica is restarting"));
            }
            catch (IOException failure)
            {
                Sender.Tell(new Status.Failure(failure));
            }
        }

        protected override void PostStop() => _snapshot?.Dispose();
    }
}
