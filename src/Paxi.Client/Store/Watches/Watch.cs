using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// Hands the changes of a key range to one listener. While the watch is up to date, it is in a
/// <see cref="WatchChannel"/>, a shared long poll that fills its buffer. If the buffer is full or the watch starts in
/// the past, it catches up outside a channel, by reading one page whenever the listener asks.
/// </summary>
/// <remarks>
/// In a channel, the reader and its buffer are used only under the lock. Outside, only the listener uses them, so its
/// reads need no lock.
/// </remarks>
internal sealed class Watch(
    StoreClientBase store, WatchChannels channels, WatchReader reader, WatchOptions options,
    CancellationToken cancellation) : IChannelMember, IDisposable
{
    /// <summary>A timer cannot wait for less.</summary>
    private static readonly TimeSpan MinWait = TimeSpan.FromMilliseconds(1) / 2;

    private readonly Lock _gate = new();
    private readonly Signal _changed = new(store.Runtime);
    private CancellationTokenRegistration _onCancelled;
    private CancellationTokenRegistration _onClosed;
    private bool _isInChannel;

    /// <summary>The revision of the last batch that the listener got.</summary>
    private long _deliveredRevision;

    public WatchBatch FirstBatch => new([], _deliveredRevision) { IsStale = reader.IsStale };

    public WatchCursor? CursorInChannel
    {
        get
        {
            lock (_gate)
            {
                return _isInChannel ? reader.Cursor : null;
            }
        }
    }

    public long SeenRevision => reader.SeenRevision;

    /// <summary>Whether the watch has reached a revision that the listener has asked for and not got.</summary>
    private bool IsProgressDue =>
        options.Progress?.Wanted is { } wanted && _deliveredRevision < wanted && wanted < reader.Cursor.Revision;

    /// <summary>Finds the first position, and returns this watch. If that fails, it disposes of the watch.</summary>
    public async Task<Watch> BeginAsync()
    {
        options.Progress?.Attach(OnProgressRequested);
        try
        {
            _deliveredRevision = await reader.BeginAsync(cancellation).ConfigureAwait(false);
        }
        catch
        {
            Dispose();
            throw;
        }

        _onCancelled = _changed.SetOn(cancellation);
        _onClosed = _changed.SetOn(store.Closed);

        // Without a channel, the replica could close its feed before the listener asks again.
        JoinChannelIfUpToDate();
        return this;
    }

    public async ValueTask<WatchBatch> NextAsync()
    {
        var progressAt = store.Now + options.ProgressInterval?.Ticks;
        while (true)
        {
            store.ThrowIfEnded(cancellation);
            TimeSpan? untilProgress = progressAt is { } at ? TimeSpan.FromTicks(at - store.Now) : null;
            if (TakeBatch(isIntervalOver: untilProgress < MinWait, out var wasInChannel) is { } batch)
            {
                return reader.IsStale ? batch with { IsStale = true } : batch;
            }

            if (!wasInChannel)
            {
                await reader.CatchUpAsync(cancellation).ConfigureAwait(false);
                JoinChannelIfUpToDate();
            }
            else if (BlockingCall.IsActive)
            {
                await WaitBlockingAsync().ConfigureAwait(false);
            }
            else
            {
                await _changed.WaitAsync(untilProgress ?? Timeout.InfiniteTimeSpan, CancellationToken.None)
                    .ConfigureAwait(false);
            }
        }
    }

    public void OnPage(in ChannelPage page)
    {
        reader.OnChannelAnswered(page.StoreRevision);
        lock (_gate)
        {
            if (_isInChannel && !TryTakePage(page))
            {
                LeaveChannel();
            }
        }
    }

    public void OnRefused()
    {
        lock (_gate)
        {
            if (_isInChannel)
            {
                LeaveChannel();
                reader.OnChannelRefused();
            }
        }
    }

    public void OnStoreReset(long revision)
    {
        lock (_gate)
        {
            if (SeenRevision > revision)
            {
                reader.Buffer.Failure ??= StoreRefusedException.WentBack(SeenRevision, revision);
                LeaveChannel();
            }
        }
    }

    public void Dispose()
    {
        _onCancelled.Dispose();
        _onClosed.Dispose();
        LeaveChannel();
        reader.Close();
    }

    /// <summary>Takes a page of the channel. Returns false if the watch has to continue by itself.</summary>
    private bool TryTakePage(in ChannelPage page)
    {
        if (reader.IsFromOtherFeed(page))
        {
            return false;
        }

        // The page was read for other watches, or the watch has it already.
        if (!reader.CanTake(page))
        {
            return true;
        }

        if (page.Changes.Count > 0 && !reader.Buffer.HasRoom(page.Bytes))
        {
            return false;
        }

        reader.Take(page);
        if (!reader.Buffer.IsEmpty || IsProgressDue)
        {
            _changed.Set();
        }

        return reader.CanUseChannel;
    }

    /// <summary>Returns the next buffered batch, or else a batch of progress if one is due, or else null.</summary>
    private WatchBatch? TakeBatch(bool isIntervalOver, out bool wasInChannel)
    {
        lock (_gate)
        {
            wasInChannel = _isInChannel;
            var batch = reader.Buffer.Take();
            if (batch is null && (isIntervalOver || IsProgressDue))
            {
                batch = new WatchBatch([], reader.ProgressRevision);
            }

            reader.Buffer.IsAwaited = batch is null;
            _deliveredRevision = batch?.Revision ?? _deliveredRevision;
            return batch;
        }
    }

    private void JoinChannelIfUpToDate()
    {
        lock (_gate)
        {
            if (reader.CanUseChannel)
            {
                _isInChannel = true;
                channels.Add(this, reader.Range, reader.Kind);
            }
        }
    }

    private void LeaveChannel()
    {
        lock (_gate)
        {
            _isInChannel = false;
            channels.Remove(this, reader.Range, reader.Kind);
        }

        _changed.Set();
    }

    private void OnProgressRequested()
    {
        if (CursorInChannel?.Revision <= options.Progress?.Wanted)
        {
            channels.CatchUp(reader.Range, reader.Kind);
        }

        _changed.Set();
    }

    /// <summary>Channels run on the thread pool. While that is starved, the watch reads for itself.</summary>
    private async Task WaitBlockingAsync()
    {
        var probe = Task.Factory.StartNew(
            static () => { }, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default);
        var isSet = await _changed.WaitAsync(WatchChannel.PollInterval * 1.5, CancellationToken.None)
            .ConfigureAwait(false);
        if (!isSet && !probe.IsCompleted)
        {
            LeaveChannel();
        }
    }
}
