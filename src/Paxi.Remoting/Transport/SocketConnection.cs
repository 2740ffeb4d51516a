using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Links;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A connection of <see cref="SocketTransport"/>. Frames are written by whoever has one, unless another thread is at it: then that one takes them along. What is read in one go is handed on
/// in one turn of the thread. It ends once, for whatever reason, and its listener is told.
/// </summary>
[SuppressMessage("Reliability", "CA1001", Justification = "An operation may still end when the socket is closed; after that the arguments hold nothing but memory.")]
internal sealed partial class SocketConnection : AssociationHandle
{
    /// <summary>A warning, with the peer's host.</summary>
    public const string NoFrame = "refused what {0} sent to the port of Akka.Remote, which is no frame; the connection is closed";

    /// <summary>Bytes that may wait to be sent, beside one frame; past it Akka keeps what it has and tries again.</summary>
    public const int MaxWaitingBytes = 16 << 20;

    /// <summary>Reads in a row that find something at once, before other connections of the thread have their turn.</summary>
    private const int LongestRun = 16;

    /// <summary>Looks in a row at which the peer's kernel acknowledged nothing; then the connection is given up.</summary>
    private const int SilentLooks = 4;

    /// <summary>Between two looks at whether the roles have got on.</summary>
    private static readonly TimeSpan BacklogPause = TimeSpan.FromMilliseconds(5);

    /// <summary>How long an end that was asked for waits until everything is sent.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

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

    private readonly object _gate = new();
    private FrameBuffer _waiting = new();
    private FrameBuffer _leaving = new();
    private int _silentLooks;
    private bool _isSending;
    private bool _isEnding;
    private bool _isClosed;
    private IHandleEventListener? _listener;

    /// <param name="socket">Connected; closed with the connection.</param>
    /// <param name="closed">Called once, at the end.</param>
    /// <param name="system">Whose roles get what comes.</param>
    public SocketConnection(Socket socket, int maxFrameBytes, Address local, Address remote, Action<SocketConnection> closed, ActorSystem system, ILoggingAdapter log)
        : base(local, remote)
    {
        (_socket, _closed, _scheduler, _backlog, _log) = (socket, closed, system.Scheduler.Advanced, RoleBacklog.Of(system), log);
        _frames = new FrameReader(maxFrameBytes);
        _reading = new Reading(this);
        _receiving.Completed += (_, _) => GoOnReceiving();
        _sending.Completed += (_, _) => GoOnSending();
        _ = ReadHandlerSource.Task.ContinueWith(
            task => Listen(task.Result), CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    /// <summary>Over the socket, with its handshake done; null without TLS. It is disposed of with the connection.</summary>
    public SslStream? Tls { get; init; }

    /// <summary>
    /// Whether a thread of its own reads, so that replies arrive while the application blocks the thread pool. For the
    /// few connections of a client.
    /// </summary>
    public bool ReadsOnOwnThread { get; init; }

    /// <summary>A frame that was read before the connection was made; the listener gets it first.</summary>
    public ByteString? ReadAhead { get; init; }

    /// <summary>
    /// Told the first frame that comes, or null when the connection ends without one. If it returns false, the
    /// connection is closed and the listener does not get the frame.
    /// </summary>
    public Func<ByteString?, bool>? Answered { get; init; }

    /// <summary>Told in place of <see cref="Answered"/> when the first that comes is no frame.</summary>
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

    public bool IsClosed => Volatile.Read(ref _isClosed);

    /// <returns>False when it is closed, or too much waits, or a client is still choosing its cluster.</returns>
    public override bool Write(ByteString payload) =>
        Cluster is { IsOpen: false } gate ? gate.Write(payload) : WriteUnchecked(payload);

    /// <summary>Writes a frame that <see cref="Cluster"/> has let pass.</summary>
    /// <returns>False when it is closed, or too much waits.</returns>
    public bool WriteUnchecked(ByteString payload)
    {
        LinkBytes.Attach(_unsent);
        lock (_gate)
        {
            if (_isEnding || _waiting.Length >= MaxWaitingBytes)
            {
                return false;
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

    /// <summary>Ends it when everything is sent.</summary>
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
                _scheduler.ScheduleOnce(Patience, () => Close(DisassociateInfo.Unknown));
                return;
            }
        }

        Close(DisassociateInfo.Unknown);
    }

    /// <summary>Ends it now.</summary>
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

        _closed(this);
        try
        {
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            // The peer was first.
        }

        _socket.Dispose();
        Tls?.Dispose();
        listener?.Notify(new Disassociated(reason));
    }

    /// <summary>
    /// Where packets are lost TCP goes on for a quarter of an hour, and tries ever more rarely: after an outage of a minute
    /// it would be silent for another one. The peer's kernel answers also while its process is busy or stands still, even
    /// when there is no room for more, so this ends no connection to a process that is merely slow.
    /// </summary>
    public void EndIfSilent()
    {
        // The first bytes of struct tcp_info: its state, that of its congestion control, and what was sent again, or to
        // ask for room, since the last acknowledgement.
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

        var (sentAgain, probes) = (info[2], info[3]);
        _silentLooks = sentAgain > 0 || probes > 1 ? _silentLooks + 1 : 0;
        if (_silentLooks >= SilentLooks)
        {
            Close(DisassociateInfo.Unknown);
        }
    }

    private static DisassociateInfo Reason(SocketError error) =>
        error is SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.OperationAborted ? DisassociateInfo.Shutdown : DisassociateInfo.Unknown;

    // Reading.

    private void Listen(IHandleEventListener listener)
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

    private void Receive()
    {
        try
        {
            for (var run = 0; run < LongestRun; run++)
            {
                if (_backlog.IsTooMuch())
                {
                    _scheduler.ScheduleOnce(BacklogPause, Receive);
                    return;
                }

                _receiving.SetBuffer(_frames.Room());
                if (_socket.ReceiveAsync(_receiving) || !Take())
                {
                    return;
                }
            }

            ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.Receive(), this, preferLocal: false);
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
            using var plain = Tls is null ? new StrangerStream(_socket) : null;
            var stream = Tls ?? (Stream)plain!;
            while (stream.Read(_frames.Room().Span) is > 0 and var bytes && Take(bytes))
            {
                // Take has handed on the frames.
            }

            Close(DisassociateInfo.Unknown);
        }
        catch (Exception fault) when (fault is SocketException || IsEnd(fault))
        {
            Close(Reason(fault));
        }
    }

    private void GoOnReceiving()
    {
        if (Take())
        {
            Receive();
        }
    }

    /// <summary>What the last read brought; false at the end.</summary>
    private bool Take()
    {
        if (_receiving.SocketError != SocketError.Success || _receiving.BytesTransferred == 0)
        {
            Close(Reason(_receiving.SocketError));
            return false;
        }

        return Take(_receiving.BytesTransferred);
    }

    private bool Take(int bytes)
    {
        if (!_frames.TryTake(bytes))
        {
            if (_listener is FirstEvent first && AnsweredNoFrame is not null)
            {
                first.IsTold = true;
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
            ThreadTurn.Run(_reading);
        }

        return true;
    }

    // Writing.

    /// <summary>Sends what waits until nothing does, or the kernel has enough. One thread at a time is here, the one that has set <see cref="_isSending"/>.</summary>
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
                _sending.SetBuffer(_leaving.Written);
                if (_socket.SendAsync(_sending) || !IsSent())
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
            _leaving.Clear();
            (_waiting, _leaving) = (_leaving, _waiting);
            CountUnsent();
            if (_leaving.Length > 0 && !_isClosed)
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

    /// <summary>Under the lock. What a connection still sends at its end leaves room for the next one.</summary>
    private void CountUnsent() => _unsent.Value = _isEnding ? 0 : _waiting.Length + _leaving.Length;

    private bool IsSent()
    {
        if (_sending.SocketError == SocketError.Success)
        {
            return true;
        }

        Close(Reason(_sending.SocketError));
        return false;
    }

    private void GoOnSending()
    {
        if (IsSent())
        {
            Send();
        }
    }

    /// <summary>Stands before the listener for one event, so that later frames pay nothing for it.</summary>
    private sealed class FirstEvent(SocketConnection connection, IHandleEventListener listener) : IHandleEventListener
    {
        public bool IsTold { get; set; }

        public void Notify(IHandleEvent ev)
        {
            lock (connection._gate)
            {
                connection._listener = listener;
            }

            if (!IsTold && !connection.Answered!((ev as InboundPayload)?.Payload) && ev is InboundPayload)
            {
                connection.Close(DisassociateInfo.Unknown);
                return;
            }

            listener.Notify(ev);
        }
    }

    /// <summary>Hands on what was read; what that causes comes behind all of it.</summary>
    private sealed class Reading(SocketConnection connection) : IRunnable
    {
        public void Run()
        {
            while (connection._frames.Next() is { } frame)
            {
                connection._listener!.Notify(new InboundPayload(frame));
            }
        }

        public void Execute() => Run();
    }
}
