using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A connection of <see cref="SocketTransport"/>. The thread that has a frame writes it, unless another thread is
/// already writing, which then sends that frame too. The frames of one read are delivered on the reading thread, in one
/// run of <see cref="InlineExecution"/>. The connection closes once, for any reason, and notifies its listener.
/// SocketConnection.Tls.cs has the part for TLS.
/// </summary>
[SuppressMessage("Reliability", "CA1001", Justification = "An operation may still end when the socket is closed; "
    + "after that the arguments hold nothing but memory.")]
internal sealed partial class SocketConnection : AssociationHandle
{
    /// <summary>The warning about an invalid frame. Its argument is the peer's host.</summary>
    public const string NoFrame =
        LogMarkers.BeforeInvalidSender + " {0} " + LogMarkers.AfterInvalidSender
        + " of Akka.Remote, because it is not a valid frame; the connection is closed";

    /// <summary>
    /// How many bytes may wait to be sent, plus one frame. Beyond it, Akka keeps its frames and retries.
    /// </summary>
    public const int MaxWaitingBytes = 16 << 20;

    /// <summary>
    /// How many reads in a row may complete synchronously before the thread serves other connections.
    /// </summary>
    private const int MaxSynchronousReads = 16;

    /// <summary>After this many checks in a row without a TCP acknowledgement, the connection is closed.</summary>
    private const int MaxSilentChecks = 4;

    /// <summary>How long to pause reading while the roles have a backlog.</summary>
    private static readonly TimeSpan BacklogPause = TimeSpan.FromMilliseconds(5);

    /// <summary>How long to pause reading while a large frame has no room. Thousands may be waiting.</summary>
    private static readonly TimeSpan BudgetPause = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a graceful close waits for unsent frames.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    private readonly Socket _socket;
    private readonly Action<SocketConnection> _closed;
    private readonly IAdvancedScheduler _scheduler;
    private readonly RoleBacklog _backlog;
    private readonly ILoggingAdapter _log;
    private readonly SocketAsyncEventArgs _receiving = new(unsafeSuppressExecutionContextFlow: true);
    private readonly SocketAsyncEventArgs _sending = new(unsafeSuppressExecutionContextFlow: true);
    private readonly FrameReader _frames;
    private readonly Reading _reading;
    private readonly UnsentBytes _unsent = new();
    private readonly ArrivalMeter _arrivals = new();
    private readonly ActorSystem _system;

    private readonly object _gate = new();
    private FrameBuffer _waiting = new();
    private FrameBuffer _inFlight = new();
    private int _silentChecks;
    private bool _isSending;
    private bool _isEnding;
    private bool _isClosed;
    private IHandleEventListener? _listener;

    /// <param name="socket">A connected socket, which this connection owns.</param>
    /// <param name="closed">Called once, when the connection closes.</param>
    /// <param name="system">The actor system whose roles receive the messages.</param>
    public SocketConnection(Socket socket, int maxFrameBytes, Address local, Address remote,
        Action<SocketConnection> closed, ActorSystem system, ILoggingAdapter log)
        : base(local, remote)
    {
        (_socket, _closed, _scheduler, _backlog, _log) =
            (socket, closed, system.Scheduler.Advanced, RoleBacklog.Of(system), log);
        _system = system;
        _frames = new FrameReader(maxFrameBytes);
        _reading = new Reading(this);
        _receiving.Completed += (_, _) => OnReceiveCompleted();
        _sending.Completed += (_, _) => OnSendCompleted();
        _ = ReadHandlerSource.Task.ContinueWith(
            task => StartReading(task.Result), CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion,
            TaskScheduler.Default);
    }

    /// <summary>The authenticated TLS stream, which this connection owns; null without TLS.</summary>
    public SslStream? Tls { get; init; }

    /// <summary>
    /// Whether a dedicated thread reads, so that replies arrive while the application blocks the thread pool. Only
    /// clients use this, because they have few connections.
    /// </summary>
    public bool ReadsOnOwnThread { get; init; }

    /// <summary>A frame that was read before the connection was made; the listener gets it first.</summary>
    public ByteString? ReadAhead { get; init; }

    /// <summary>
    /// Called with the first frame, or with null if the connection closes without one. If it returns false, the
    /// connection is closed and the listener does not get the frame.
    /// </summary>
    public Func<ByteString?, bool>? Answered { get; init; }

    /// <summary>Called instead of <see cref="Answered"/> if the first bytes are not a frame.</summary>
    public Action? AnsweredNoFrame { get; init; }

    /// <summary>Checks the cluster ID in both directions; null for no check.</summary>
    public ClusterGate? Cluster
    {
        get;
        init
        {
            field = value;
            value?.Attach(this);
        }
    }

    /// <summary>Reports when Akka no longer reads this connection; null if that cannot happen.</summary>
    public ReadHandoffs.Entry? Handoffs { get; init; }

    /// <summary>A client's memory budget for a large frame that is arriving. Without room, reading pauses.</summary>
    public FrameBudget.Share? Received { get; init; }

    /// <summary>
    /// A client's memory budget for unsent frames. Akka keeps refused frames without any limit, so a frame without room
    /// is dropped but reported as written. The client then repeats its request.
    /// </summary>
    public FrameBudget.Share? Unsent { get; init; }

    public bool IsClosed => Volatile.Read(ref _isClosed);

    /// <returns>False if the connection is closed or full, or a client is still choosing its cluster.</returns>
    public override bool Write(ByteString payload) =>
        Cluster is { IsOpen: false } gate ? gate.Write(payload) : WriteUnchecked(payload);

    /// <summary>Writes a frame that <see cref="Cluster"/> has let pass.</summary>
    /// <returns>False if the connection is closed or its send buffer is full.</returns>
    public bool WriteUnchecked(ByteString payload)
    {
        // The link that produced this frame counts this connection's unsent bytes for its backpressure.
        if (LinkBytes.Attach(_unsent) && OperatingSystem.IsLinux())
        {
            LimitKernelQueue();
        }

        lock (_gate)
        {
            if (_isEnding || (Unsent is null && _waiting.Length >= MaxWaitingBytes))
            {
                return false;
            }

            var unsent = _waiting.Length + _inFlight.Length + FrameReader.HeaderBytes + payload.Length;
            if (Unsent?.TryResize(unsent) == false)
            {
                return true;
            }

            _waiting.Add(payload);
            CountUnsent();
            if (_isSending)
            {
                return true;
            }

            _isSending = true;
        }

        Send();
        return true;
    }

    /// <summary>Closes the connection after everything is sent.</summary>
    [Obsolete("As the base says; Akka still calls it.")]
    public override void Disassociate()
    {
        lock (_gate)
        {
            if (_isEnding)
            {
                return;
            }

            _isEnding = true;
            CountUnsent();
            if (_isSending)
            {
                _scheduler.ScheduleOnce(CloseTimeout, () => Close(DisassociateInfo.Unknown));
                return;
            }
        }

        Close(DisassociateInfo.Unknown);
    }

    /// <summary>Closes the connection at once.</summary>
    public void Close(DisassociateInfo reason)
    {
        IHandleEventListener? listener;
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            (_isEnding, _isClosed, listener) = (true, true, _listener);
            CountUnsent();
        }

        Received?.Close();
        Unsent?.Close();
        _closed(this);
        ShutDownSocket();
        _socket.Dispose();
        Tls?.Dispose();
        listener?.Notify(new Disassociated(reason));
    }

    /// <summary>
    /// Closes the connection if the peer has stopped acknowledging packets. TCP would retry for a quarter of an hour
    /// with growing backoff, so after a one-minute outage it could stay silent for another minute. The peer's kernel
    /// acknowledges even while its process is busy or paused or its buffer is full, so a slow process is not
    /// disconnected.
    /// </summary>
    public void EndIfSilent()
    {
        // The first bytes of struct tcp_info: the state, the congestion state, and the retransmissions and window
        // probes since the last acknowledgement.
        const int TcpInfo = 11;
        Span<byte> info = stackalloc byte[4];
        try
        {
            _socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info);
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            return;
        }

        var (retransmissions, probes) = (info[2], info[3]);
        _silentChecks = retransmissions > 0 || probes > 1 ? _silentChecks + 1 : 0;
        if (_silentChecks >= MaxSilentChecks)
        {
            Close(DisassociateInfo.Unknown);
        }
    }

    /// <summary>Closes the connection of a stalled client whose memory is needed for other frames.</summary>
    public void EndIfStalled()
    {
        if (Received?.CheckStalled() == true || Unsent?.CheckStalled() == true)
        {
            Close(DisassociateInfo.Unknown);
        }
    }

    private static DisassociateInfo Reason(SocketError error) =>
        error is SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.OperationAborted
            ? DisassociateInfo.Shutdown
            : DisassociateInfo.Unknown;

    private void ShutDownSocket()
    {
        try
        {
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            // The connection is already closed.
        }
    }

    // Reading.

    private void StartReading(IHandleEventListener listener)
    {
        bool isClosed;
        listener = Cluster?.Before(listener) ?? listener;
        listener = Answered is null ? listener : new FirstEvent(this, listener);
        lock (_gate)
        {
            (_listener, isClosed) = (listener, _isClosed);
        }

        if (isClosed)
        {
            listener.Notify(new Disassociated(DisassociateInfo.Unknown));
            return;
        }

        if (ReadAhead is { } frame)
        {
            listener.Notify(new InboundPayload(frame));
        }

        if (ReadsOnOwnThread)
        {
            new Thread(ReceiveBlocking) { IsBackground = true, Name = "paxi replies" }.UnsafeStart();
        }
        else if (Tls is { } tls)
        {
            _ = ReceiveAsync(tls);
        }
        else
        {
            Receive();
        }
    }

    /// <summary>How long reading must pause, or null if it may continue.</summary>
    private TimeSpan? NextPause() => Received?.TryResize(_frames.LargeFrameBytes) == false ? BudgetPause
        : _backlog.IsTooMuch() ? BacklogPause
        : null;

    private Memory<byte> ReceiveBuffer() => _frames.Room(endsWithFrame: Received is not null);

    private void ReceiveOnPool() =>
        ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.Receive(), this, preferLocal: false);

    /// <summary>
    /// This must not be called in an inline run, such as that of a timer. The frames of one read would be delivered
    /// only after the next read has begun to use their buffer.
    /// </summary>
    private void Receive()
    {
        try
        {
            for (var run = 0; run < MaxSynchronousReads; run++)
            {
                if (NextPause() is { } pause && !IsClosed)
                {
                    _scheduler.ScheduleOnce(pause, ReceiveOnPool);
                    return;
                }

                _receiving.SetBuffer(ReceiveBuffer());
                if (_socket.ReceiveAsync(_receiving) || !ProcessRead())
                {
                    return;
                }
            }

            ReceiveOnPool();
        }
        catch (ObjectDisposedException)
        {
            // Closed by this side.
        }
    }

    private void ReceiveBlocking()
    {
        try
        {
            using var plain = Tls is null ? new UnauthenticatedStream(_socket) : null;
            var stream = Tls ?? (Stream)plain!;
            while (stream.Read(_frames.Room().Span) is > 0 and var bytes && ProcessRead(bytes))
            {
                // ProcessRead has delivered the frames.
            }

            Close(DisassociateInfo.Unknown);
        }
        catch (Exception fault) when (fault is SocketException || IsEnd(fault))
        {
            Close(Reason(fault));
        }
    }

    private void OnReceiveCompleted()
    {
        if (ProcessRead())
        {
            Receive();
        }
    }

    /// <summary>Processes a completed read. Returns false if the connection has ended.</summary>
    private bool ProcessRead()
    {
        if (_receiving.SocketError != SocketError.Success || _receiving.BytesTransferred == 0)
        {
            Close(Reason(_receiving.SocketError));
            return false;
        }

        return ProcessRead(_receiving.BytesTransferred);
    }

    private bool ProcessRead(int bytes)
    {
        _firstBytes?.TrySetResult();
        if (!_frames.TryTake(bytes))
        {
            if (_listener is FirstEvent first && AnsweredNoFrame is not null)
            {
                first.IsNotified = true;
                AnsweredNoFrame();
            }
            else
            {
                _log.Warning(NoFrame, RemoteAddress.Host);
            }

            Close(DisassociateInfo.Unknown);
            return false;
        }

        if (_frames.HasFrame)
        {
            InlineExecution.Run(_reading);
            if (Received is not null)
            {
                // This frees a large buffer, which would not be counted during a pause.
                _ = ReceiveBuffer();
            }
        }

        if (Handoffs is { Peer: var peer } && _arrivals.OnRead(endsInFrame: !_frames.IsEmpty, _system.Clock()))
        {
            _system.EventStream.Publish(new ConnectionSaturated(peer));
        }

        return true;
    }

    // Writing.

    /// <summary>
    /// Keeps the queue of a slow link in this process, where the link can measure it. The send buffer alone would hold
    /// several seconds. The limit does not count bytes that await their acknowledgement, so a long link stays filled.
    /// </summary>
    private void LimitKernelQueue()
    {
        const int TcpNotSentLowWatermark = 25;
        const int MaxUnsentBytes = 256 << 10;
        try
        {
            _socket.SetRawSocketOption(
                (int)SocketOptionLevel.Tcp, TcpNotSentLowWatermark, BitConverter.GetBytes(MaxUnsentBytes));
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            // The connection is closed, or the kernel lacks the option.
        }
    }

    /// <summary>
    /// Sends queued frames until none is left or a write must wait. Only the thread that has set
    /// <see cref="_isSending"/> may call it.
    /// </summary>
    private void Send()
    {
        if (Tls is { } tls)
        {
            _ = SendAsync(tls);
            return;
        }

        try
        {
            while (TakeWaiting())
            {
                _sending.SetBuffer(_inFlight.Written);
                if (_socket.SendAsync(_sending) || !CheckSendResult())
                {
                    return;
                }
            }
        }
        catch (ObjectDisposedException)
        {
            // Closed by this side.
        }
    }

    private bool TakeWaiting()
    {
        lock (_gate)
        {
            _inFlight.Clear();
            (_waiting, _inFlight) = (_inFlight, _waiting);
            Unsent?.TryResize(_inFlight.Length);
            CountUnsent();
            if (_inFlight.Length > 0 && !_isClosed)
            {
                return true;
            }

            _isSending = false;
            if (!_isEnding)
            {
                return false;
            }
        }

        Close(DisassociateInfo.Unknown);
        return false;
    }

    /// <summary>Requires the lock. A closing connection reports 0, so it does not hold up its successor.</summary>
    private void CountUnsent() => _unsent.Value = _isEnding ? 0 : _waiting.Length + _inFlight.Length;

    private bool CheckSendResult()
    {
        if (_sending.SocketError == SocketError.Success)
        {
            return true;
        }

        CloseAfterReading(Reason(_sending.SocketError));
        return false;
    }

    /// <summary>
    /// Ends the connection after a failed write. The last frames of a peer that has closed may still be unread, so the
    /// reader delivers them first, and closes the connection at the end of the stream.
    /// </summary>
    private void CloseAfterReading(DisassociateInfo reason)
    {
        bool hasReader;
        lock (_gate)
        {
            (_isEnding, hasReader) = (true, _listener is not null);
            CountUnsent();
        }

        if (hasReader)
        {
            // Whatever the error was, the reader must not wait for more data.
            ShutDownSocket();
        }
        else
        {
            Close(reason);
        }
    }

    private void OnSendCompleted()
    {
        if (CheckSendResult())
        {
            Send();
        }
    }

    /// <summary>Intercepts only the first event, so that later frames have no overhead.</summary>
    private sealed class FirstEvent(SocketConnection connection, IHandleEventListener listener) : IHandleEventListener
    {
        public bool IsNotified { get; set; }

        public void Notify(IHandleEvent ev)
        {
            lock (connection._gate)
            {
                connection._listener = listener;
            }

            if (!IsNotified && !connection.Answered!((ev as InboundPayload)?.Payload) && ev is InboundPayload)
            {
                connection.Close(DisassociateInfo.Unknown);
                return;
            }

            listener.Notify(ev);
        }
    }

    /// <summary>Delivers all frames of a read before the work that they cause runs.</summary>
    private sealed class Reading(SocketConnection connection) : IRunnable
    {
        public void Run()
        {
            while (connection._frames.Next() is { } frame)
            {
                connection._listener!.Notify(new InboundPayload(frame));
                if (connection.Handoffs is { } handoffs && handoffs.MayDiscard(frame) && !connection.IsClosed)
                {
                    connection._log.Info(
                        "Reconnecting to {0}, because it sends on a connection that was replaced", handoffs.Peer);
                    connection.Close(DisassociateInfo.Unknown);
                }
            }
        }

        public void Execute() => Run();
    }
}
