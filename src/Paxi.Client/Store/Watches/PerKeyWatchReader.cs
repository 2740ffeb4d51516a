using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// Reads for a watch where each key has its own log, so the cursor is a position in one replica's change feed. A
/// <see cref="KeyCursor"/> chooses the commands, and this class sends and retries them.
/// </summary>
internal sealed class PerKeyWatchReader(
    StoreClientBase store, KeyRange range, WatchOptions options, WatchBounds bounds) : WatchReader(store, range, bounds)
{
    /// <summary>Each read may return a value of 1 MiB.</summary>
    private const int MaxConcurrentReads = 32;

    private readonly KeyCursor _keyCursor = new(
        range, options.FromRevision, options.NameBudget is null ? null : NameBudget.DeletedBytes)
    {
        InitialState = options.OnInitialState is null ? null : new(),
        IsBestEffort = options.IsBestEffort,
        WantsPrevious = options.WantsPrevious,
    };

    /// <summary>How many of its own reads have failed since it last advanced.</summary>
    private int _failures;

    /// <summary>What it has taken from the <see cref="NameBudget"/>.</summary>
    private long _nameBytes;

    /// <summary>
    /// Whether a refused read fails instead of moving the client to another replica. It alternates while reads fail, so
    /// the watch tries other replicas without moving the watches that are served.
    /// </summary>
    private bool _isPinned = true;
    private bool _isCutOff;

    public override ChannelKind Kind => new(options.WantsPrevious, IsPerKey: true, _isPinned, _isCutOff);

    private SemaphoreSlim ReadSlots => _failures > 0 || _keyCursor.IsConfirming ? Bounds.SlowReads : Bounds.Reads;

    public override async Task<long> BeginAsync(CancellationToken cancellation)
    {
        using var reservation = options.OnInitialState is null ? null : new PageReservation(Bounds);
        while (!_keyCursor.IsUpToDate && Buffer.IsEmpty)
        {
            await ReadAsync(reservation, cancellation).ConfigureAwait(false);
            if (Buffer.Failure is { } failure)
            {
                throw failure;
            }

            await ReadKeysAsync(cancellation).ConfigureAwait(false);
            while (_keyCursor.InitialState?.TryDequeue(out var state) == true)
            {
                await options.OnInitialState!(state).ConfigureAwait(false);
            }
        }

        return 0;
    }

    public override Task CatchUpAsync(CancellationToken cancellation) => ReadAsync(reservation: null, cancellation);

    /// <summary>The next read is pinned, because a refusal of that comes at once.</summary>
    public override void OnChannelRefused() => _isPinned = true;

    /// <summary>The index of a position identifies its feed.</summary>
    public override bool IsFromOtherFeed(in ChannelPage page) => Cursor.Index != page.End.Index;

    public override void Take(in ChannelPage page)
    {
        Advance(_keyCursor.Follow(page.Changes, page.End));
        CanUseChannel = Buffer.Failure is null && !_keyCursor.HasUncertainKeys;
    }

    public override void Close()
    {
        base.Close();
        options.NameBudget?.Return(_nameBytes);
    }

    private async Task ReadAsync(PageReservation? reservation, CancellationToken cancellation)
    {
        CanUseChannel = false;
        if (_keyCursor.Pauses)
        {
            await Store.SleepAsync(KeyCursor.PollInterval, cancellation).ConfigureAwait(false);
            Store.ThrowIfEnded(cancellation);
        }

        var command = _keyCursor.Next(WatchHold.AtOnce);
        if (reservation is not null && command is ScanKeys scan)
        {
            command = scan with { Limit = reservation.Limit };
        }

        if (await TrySendAsync(command, cancellation).ConfigureAwait(false) is not { } reply)
        {
            return;
        }

        if (options.WantsPrevious && reply.Store is ChangesResult { FeedHasPrevious: false })
        {
            throw StoreRefusedException.Of(StoreFault.NoOrder,
                $"replica {reply.Leader} runs an earlier release, in which a watch has no previous values without a "
                + "total order; upgrade the replica, or watch without WantsPrevious");
        }

        // A page that does not fit is read again with a lower limit.
        if (reply.Store is KeyPage page
            && reservation?.TryHold(page.Keys.Select(static key => (key.Key, key.Entry))) == false)
        {
            return;
        }

        Advance(_keyCursor.Take(reply));
        CanUseChannel = Buffer.Failure is null && _keyCursor is { IsUpToDate: true, Pauses: false };
        if (reply.Outcome != Outcome.Done)
        {
            await Store.PauseAsync(failures: 0, cancellation).ConfigureAwait(false);
        }
        else if (reply.Store is KeyPage && options.OnPageListed is { } onListed)
        {
            await onListed().ConfigureAwait(false);
        }
    }

    /// <summary>Reads several keys at once. A failed read is left to <see cref="ReadAsync"/>.</summary>
    private async Task ReadKeysAsync(CancellationToken cancellation)
    {
        if (_failures > 0 || BlockingCall.IsActive)
        {
            return;
        }

        StoreCommand[] reads = [.. _keyCursor.KeyReads.Take(MaxConcurrentReads)];
        if (reads.Length < 2)
        {
            return;
        }

        Reply[] replies;
        await Store.Runtime.EnterAsync(Bounds.Reads, cancellation).ConfigureAwait(false);
        try
        {
            replies = await Task.WhenAll(reads.Select(read => Store.SendAsync(
                read with { HasPriority = true, IsPinned = _isPinned }, cancellation))).ConfigureAwait(false);
        }
        finally
        {
            Bounds.Reads.Release();
        }

        foreach (var reply in replies.TakeWhile(reply => reply.Outcome == Outcome.Done && _keyCursor.IsReadingKeys))
        {
            Advance(_keyCursor.Take(reply));
            if (Buffer.Failure is { } failure)
            {
                throw failure;
            }
        }
    }

    /// <summary>Makes one attempt. Returns null if the command is to be sent again.</summary>
    private async Task<Reply?> TrySendAsync(StoreCommand command, CancellationToken cancellation)
    {
        var reads = BlockingCall.IsActive ? null : ReadSlots;
        await (reads is null ? Task.CompletedTask : Store.Runtime.EnterAsync(reads, cancellation))
            .ConfigureAwait(false);
        try
        {
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Store.Closed);
            var sent = command with
            {
                HasPriority = !_keyCursor.IsConfirming,
                IsPinned = _isPinned && command.FollowsWatches,
            };
            var reply = await Store.SendAsync(sent, ended.Token).ConfigureAwait(false);
            if (reply.Outcome == Outcome.Done)
            {
                OnSucceeded(command, reply);
                return reply;
            }

            Store.ThrowIfEnded(cancellation);
            if (_keyCursor.Survives(command, reply))
            {
                _failures += StoreClientBase.IsRefusedScan(command, reply) && !_keyCursor.IsConfirming ? 1 : 0;
                return reply;
            }

            if (!Store.IsTransient(reply))
            {
                throw StoreClientBase.Fault(reply, isRead: true);
            }

            _isPinned = !_isPinned;
            options.Progress?.RecordFailure(Store.Now);
            if (_failures++ > 0)
            {
                // It keeps its slot, which limits the rate of attempts however many watches fail.
                await Store.PauseAsync(_failures - 2, ended.Token).ConfigureAwait(false);
            }

            return null;
        }
        finally
        {
            reads?.Release();
        }
    }

    private void OnSucceeded(StoreCommand command, Reply reply)
    {
        OnAnswered();
        options.Progress?.ClearFailure();
        _isCutOff = command is ReadChanges ? WatchHold.CutOffRanges(reply) > 0 : _isCutOff;

        // Opening a feed is no advance, because the replica may then refuse the scan.
        _failures = command is ReadChanges { FromRevision: 0 } ? _failures : 0;
    }

    /// <summary>Follows the key cursor, and buffers what it has reported unless its keys exceed the budget.</summary>
    private void Advance(WatchBatch? batch)
    {
        Cursor = _keyCursor.Position;
        if (options.NameBudget?.TryGrow(ref _nameBytes, _keyCursor.NameBytes) == false)
        {
            Buffer.Failure = NameBudget.Refusal();
            _keyCursor.Abandon();
        }
        else if (batch is not null)
        {
            Buffer.Add(batch, WatchBuffer.SizeOf(batch.Changes));
        }
    }
}
