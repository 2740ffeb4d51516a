using System.Globalization;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Serves watches by long polling. It holds each read that has a <see cref="WatchHold"/> until the replica executes a
/// change in one of its ranges, and then passes it on as an ordinary local read. A read for which there is no room is
/// passed on at once. Where each key has its own log, <see cref="KeyChangePages"/> answers instead. The feed, which is
/// the store's stream of changed keys, opens with the first watch and closes when idle. While it is closed, this class
/// has no timer and sends nothing.
/// </summary>
/// <param name="actor">The actor context of the gateway.</param>
/// <param name="pass">Takes a read that is to be executed now.</param>
/// <param name="replies">Answers the client directly.</param>
internal sealed class HeldWatches(
    ReplicaContext context, ProtocolPromises promises, Action<IncomingBatch> pass, ReplyRouter replies,
    IWithTimers gateway, IActorContext actor)
{
    private const int TicksPerPeerRound = 10;

    /// <summary>The feed is closed after this many ticks without a read.</summary>
    private const int IdleTicks = 50;

    /// <summary>
    /// The idle limit where each key has its own log. There is no history then, so a watch whose feed closes while its
    /// listener is busy has to scan its range again.
    /// </summary>
    private const int IdleTicksWithKeyLogs = 1200;

    /// <summary>The feed stops keeping previous values after this many ticks without a read that wants them.</summary>
    private const int PreviousTicks = 300;

    private static readonly TimeSpan s_tick = WatchHold.MaxDuration / 5;

    private readonly StoreMonitor _store = context.StoreMonitor!;
    private readonly IActorRef _self = actor.Self;
    private readonly ITimeProvider _time = actor.System.Clock();
    private readonly HeldReadIndex _held = new();

    /// <summary>The reads answered within <see cref="Compact.Grace"/> whose watch has not polled again.</summary>
    private readonly Dictionary<(ulong, int), (long From, TimeSpan At)> _answered = [];

    /// <summary>Null while the feed is closed. No read is held then.</summary>
    private OpenFeed? _feed;
    private long _ticks;
    private long _lastReadTick;

    /// <summary>The tick of the last read that asked for previous values.</summary>
    private long _lastPreviousTick;

    /// <summary>The fields that it adds to the status of the gateway.</summary>
    public IEnumerable<KeyValuePair<string, string>> Status
    {
        get
        {
            if (_feed is null)
            {
                return [];
            }

            var reads = StatusEntry(StatusKeys.WatchReads, _held.Count);
            if (!promises.OneLog)
            {
                return [reads];
            }

            var revision = _answered.Values.Select(static read => read.From).Append(_feed.Recent.End).Min() - 1;
            return [reads, StatusEntry(StatusKeys.WatchRevision, revision)];
        }
    }

    private Random Random => field ??= context.Random("watches");

    public static bool AreOffered(ReplicaContext context, ProtocolPromises promises) =>
        context.StoreMonitor is not null && (promises.OneLog || promises.WatchesKeys);

    /// <summary>Takes the reads that are to be held out of a well-formed block.</summary>
    /// <returns>The other commands; null if there are none.</returns>
    public IncomingBatch? HoldReads(IncomingBatch batch)
    {
        if (batch.Mode != ReadMode.Any || batch.Origin.Client is null || ReadsOf(batch) is not { } reads)
        {
            return batch;
        }

        if (context.Quorums.IndexOf(context.Self) < 0 || _store.Feed.Progress == FeedProgress.Behind)
        {
            // A replica without a vote learns no decisions, and one that is behind would report old ones as new.
            Redirect(batch);
            return null;
        }

        _lastReadTick = _ticks;
        var feed = _feed ??= OpenNewFeed();
        if (feed.Peers.IsStale && !reads.TrueForAll(read => ReachesQuorumOfRule(feed, read)))
        {
            Redirect(batch);
            return null;
        }

        ReadFeed(feed);
        foreach (var read in reads)
        {
            _store.Feed.KeepsPrevious |= read.Read.WantsPrevious;
            _lastPreviousTick = read.Read.WantsPrevious ? _ticks : _lastPreviousTick;
            HoldOrAnswer(feed, read);
        }

        return reads.Count == batch.Count ? null : WithoutReads(reads, batch);
    }

    /// <summary>Keeps the feed open while a watch scans its range, so that it can resume afterwards.</summary>
    public void KeepOpen() => _lastReadTick = _ticks;

    /// <inheritdoc cref="PeerProgress.TryTake"/>
    public bool TryTake(ClientReplies answer) => _feed?.Peers.TryTake(answer) == true;

    public void Receive(WatchSignal signal)
    {
        if (_feed is not { } feed)
        {
            return;
        }

        ReadFeed(feed);
        if (signal == WatchSignal.Due)
        {
            Tick(feed);
        }
    }

    /// <summary>The epoch ends, so the clients should ask again at once.</summary>
    public void Interrupt()
    {
        while (_held.Oldest is { } held)
        {
            _held.Remove(held);
            replies.Send(held.Batch.Origin, new ClientInterrupted(held.Batch.Session));
        }
    }

    /// <summary>Continues the feed of the last epoch if its states were kept, so that watches have no gap.</summary>
    public void Start()
    {
        if (context.KeptFromLastEpoch<StrongBox<OpenFeed?>>(nameof(OpenFeed)) is not { Value: { } kept } box
            || !context.HasRetainedStateMachine)
        {
            _store.Feed.Close(ActorRefs.Nobody);
            return;
        }

        box.Value = null;
        _feed = kept with { Peers = new PeerProgress(context, (ulong)Random.NextInt64(), promises.OneLog) };
        _ticks = kept.IdleFor;
        _store.Feed.PassTo(_self);
        gateway.Timers.StartPeriodicTimer(WatchSignal.Due, WatchSignal.Due, s_tick);
        ReadFeed(_feed);
    }

    /// <summary>Only a protocol with levels can keep its states for the next epoch, and with them the feed.</summary>
    public void Stop()
    {
        if (_feed is { Pages: not null } && context.NextEpoch is not null && promises.HasLevels)
        {
            var kept = _feed with { IdleFor = _ticks - _lastReadTick };
            context.KeepForNextEpoch(nameof(OpenFeed), new StrongBox<OpenFeed?>(kept));
            _store.Feed.Pause();
        }
        else
        {
            CloseFeed();
        }
    }

    private void CloseFeed()
    {
        _store.Feed.Close(_self);
        _feed = null;
    }

    private static KeyValuePair<string, string> StatusEntry(string name, long value) =>
        new(name, value.ToString(CultureInfo.InvariantCulture));

    /// <summary>A quorum of a placement rule misses no change of its keys, even without the other zones.</summary>
    /// <remarks>The first range is the <see cref="WatchHold"/>, which would count as a key without a rule.</remarks>
    private bool ReachesQuorumOfRule(OpenFeed feed, HeldRead held) =>
        context.Epoch.HasPlacement && !context.IsDiskStalled && held.Read.Ranges.Skip(1)
            .All(range => context.KeyQuorums.Covering(range).HasBothQuorums(feed.Peers.Reachable));

    private List<HeldRead>? ReadsOf(IncomingBatch batch)
    {
        List<HeldRead>? reads = null;
        var reader = new BatchReader(batch);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            if (DecodeReadChanges(reader.Body) is not { } read || WatchHold.ChannelOf(read) is not { } channel)
            {
                continue;
            }

            var alone = batch.Part(BatchWriter.Block(batch.Session, reader.Lowest, [(reader.Sequence, reader.Body)]));
            (reads ??= []).Add(
                new HeldRead((IncomingBatch)alone, reader.Sequence, channel, read) { Since = _time.MonotonicClock });
        }

        return reads;
    }

    private static IncomingBatch WithoutReads(List<HeldRead> reads, IncomingBatch batch)
    {
        var taken = reads.Select(static held => held.Sequence).ToHashSet();
        var rest = new List<(long, ReadOnlyMemory<byte>)>();
        var reader = new BatchReader(batch);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            if (!taken.Contains(reader.Sequence))
            {
                rest.Add((reader.Sequence, reader.Body));
            }
        }

        return (IncomingBatch)batch.Part(BatchWriter.Block(batch.Session, reader.Lowest, rest));
    }

    private static ReadChanges? DecodeReadChanges(ReadOnlyMemory<byte> body)
    {
        try
        {
            // A copy, because the ranges must not keep the whole frame in memory.
            return StoreRequest.IsOne(body.Span) && StoreRequest.CommandOf(body) is var command
                && StoreBodies.CodeOf(command.Span) == StoreCode.ReadChanges
                ? (ReadChanges)StoreCommandReader.Read(command.ToArray())
                : null;
        }
        catch (InvalidCommandException)
        {
            return null;
        }
    }

    private OpenFeed OpenNewFeed()
    {
        // The time distinguishes feeds even if the generator repeats after a restart.
        var start = promises.OneLog ? _store.Revision + 1 : Random.NextInt64(1L << 60) + _time.Now.UtcTicks;
        var feed = new OpenFeed(
            new PeerProgress(context, (ulong)Random.NextInt64(), promises.OneLog),
            promises.OneLog ? null : new KeyChangePages(context.Self, start, context.Contact))
        {
            Recent = new RecentChanges(start),
        };
        _store.Feed.Open(_self, feed.Recent.End);
        gateway.Timers.StartPeriodicTimer(WatchSignal.Due, WatchSignal.Due, s_tick);
        return feed;
    }

    private void HoldOrAnswer(OpenFeed feed, HeldRead held)
    {
        var (other, from) = (_held.Find(held.Id), held.Read.FromRevision);
        if (other?.Sequence == held.Sequence)
        {
            _held.Remove(other);
        }
        else if (other?.Sequence < held.Sequence)
        {
            Release(feed, other, feed.Recent.End);
        }

        _answered.Remove(held.Id);
        if (from < feed.Recent.Start || !(feed.Pages?.Continues(held.Read, feed.Recent) ?? held.Read.FromIndex == 0))
        {
            Answer(feed, held, from);
        }
        else if (feed.Recent.From(from, held.Ranges).FirstOrDefault() is { Key: not null } first)
        {
            Answer(feed, held, first.Position);
        }
        else if (held.Id.Channel == WatchHold.AtOnce || other?.Sequence > held.Sequence || !_held.TryAdd(held))
        {
            Answer(feed, held, feed.Recent.End);
        }
    }

    private void ReadFeed(OpenFeed feed)
    {
        var (start, end, keys) = _store.Feed.Take();
        if (start != feed.Recent.End)
        {
            // Some changes are missing here, so every read consults the store's history or reports a gap.
            while (_held.Oldest is { } held)
            {
                Release(feed, held, feed.Recent.End);
            }

            feed.Recent = new RecentChanges(start);
        }

        feed.Recent.Add(keys, end);
        for (var index = 0; index < keys.Count && _held.Count > 0; index++)
        {
            foreach (var held in _held.WaitingFor(keys[index]))
            {
                Release(feed, held, keys[index].Position);
            }
        }
    }

    private void Tick(OpenFeed feed)
    {
        foreach (var (id, read) in _answered)
        {
            if (_time.MonotonicClock - read.At > Compact.Grace)
            {
                _answered.Remove(id);
            }
        }

        // A stale replica must remember that it is, or it would take back the clients that probe it.
        if (++_ticks - _lastReadTick > (promises.OneLog ? IdleTicks : IdleTicksWithKeyLogs) && _held.Count == 0
            && !feed.Peers.IsStale)
        {
            gateway.Timers.Cancel(WatchSignal.Due);
            CloseFeed();
            return;
        }

        // Previous values take room in the feed from the changes of every watch.
        _store.Feed.KeepsPrevious &= _ticks - _lastPreviousTick <= PreviousTicks;
        if (_ticks % TicksPerPeerRound == 0)
        {
            feed.Peers.Ask(_store.Revision);
        }

        while (_held.Oldest is { } held && _time.MonotonicClock - held.Since > WatchHold.MaxDuration - s_tick)
        {
            _held.Remove(held);
            if (feed.Peers.IsStale && !ReachesQuorumOfRule(feed, held))
            {
                Redirect(held.Batch);
            }
            else
            {
                Answer(feed, held, feed.Recent.End);
            }
        }
    }

    private void Release(OpenFeed feed, HeldRead held, long position)
    {
        _held.Remove(held);
        Answer(feed, held, position);
    }

    /// <param name="position">
    /// The read's keys have not changed before this position. The read begins there, so a compaction during the wait
    /// does not make it fail.
    /// </param>
    private void Answer(OpenFeed feed, HeldRead held, long position)
    {
        if (feed.Pages is not null)
        {
            replies.Send(held.Batch.Origin, feed.Pages.Answer(held, position, feed.Recent));
            return;
        }

        _answered[held.Id] = (position, _time.MonotonicClock);
        if (position <= held.Read.FromRevision)
        {
            pass(held.Batch);
            return;
        }

        var body = new WireWriter(held.Batch.Payload.Length);
        body.Raw(StoreRequest.Mark);
        StoreCommandWriter.Write(held.Read with { FromRevision = position }, body);
        var block = BatchWriter.Block(held.Batch.Session, held.Sequence, [(held.Sequence, body.WrittenMemory)]);
        pass((IncomingBatch)held.Batch.Part(block));
    }

    /// <summary>Makes the client retry at its next replica.</summary>
    private void Redirect(IncomingBatch batch) =>
        replies.Send(batch.Origin, new ClientRefusal(batch.Session, batch.Request, RefusalReason.NoLeader, null));

    /// <param name="Pages">Null if the protocol has a total order.</param>
    private sealed record OpenFeed(PeerProgress Peers, KeyChangePages? Pages)
    {
        public required RecentChanges Recent { get; set; }

        /// <summary>The ticks without a read at the end of the last epoch.</summary>
        public long IdleFor { get; init; }
    }
}
