using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Paxi.Bench.Processes;

namespace Paxi.Bench.Versus;

/// <summary>
/// gRPC over one HTTP/2 connection without TLS, and no more of it than a load needs, since the load shares its cores with the servers.
/// What is sent while answers are read leaves in one write. Headers of responses are not decoded. Thread-safe.
/// </summary>
internal sealed class GrpcConnection : IAsyncDisposable
{
    /// <summary>A request is one frame.</summary>
    public const int MaxFrameBytes = 16_384;

    private const int FrameHeaderBytes = 9;
    private const int FirstWindow = 65_535;
    private const int OwnWindow = 1 << 24;
    private const byte Data = 0, Headers = 1, Reset = 3, Settings = 4, Ping = 6, WindowUpdate = 8;
    private const byte EndStream = 1, Ack = 1, EndHeaders = 4, Padded = 8;
    private const byte InitialWindowSetting = 4;

    private readonly Socket _socket;
    private readonly Lock _lock = new();
    private readonly Dictionary<int, GrpcCall> _calls = [];

    /// <summary>Messages for which the server has no room yet; the loads bound how many are unanswered.</summary>
    private readonly Queue<(GrpcCall Call, byte[] Message, bool IsLast)> _waiting = new();

    private readonly Task _reading;
    private ArrayBufferWriter<byte> _output = new(), _spare = new();
    private int _nextStream = 1, _window = FirstWindow, _streamWindow = FirstWindow, _received;
    private bool _isWriting, _isReading;
    private string? _fault;

    private GrpcConnection(Socket socket)
    {
        _socket = socket;
        _output.Write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);
        Frame(Settings, 0, 0, [0, InitialWindowSetting, OwnWindow >> 24, 0, 0, 0]);
        Grant(0, OwnWindow);
        Flush();
        _reading = ReadAsync();
    }

    /// <exception cref="BenchException">Nobody listens there.</exception>
    public static async Task<GrpcConnection> OpenAsync(Uri server, CancellationToken cancellation)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(new IPEndPoint(IPAddress.Parse(server.Host), server.Port), cancellation);
            return new GrpcConnection(socket);
        }
        catch (Exception fault) when (fault is SocketException or OperationCanceledException)
        {
            socket.Dispose();
            cancellation.ThrowIfCancellationRequested();
            throw new BenchException($"{server.Authority}: {fault.Message}");
        }
    }

    /// <summary>The headers of calls of a method of etcd, as <c>KV/Put</c>: in HPACK, without its dynamic table.</summary>
    public static byte[] Method(string name)
    {
        static byte[] Text(string text) => [(byte)text.Length, .. Encoding.ASCII.GetBytes(text)];
        return
        [
            0x83, 0x86, 0x04, .. Text($"/etcdserverpb.{name}"), 0x01, .. Text("127.0.0.1"),
            0x0F, 0x10, .. Text("application/grpc"), 0x00, .. Text("te"), .. Text("trailers"),
        ];
    }

    /// <summary>What awaits it goes on on the thread that reads, and must not block.</summary>
    /// <returns>Null when the call ended with an error.</returns>
    /// <exception cref="BenchException">The connection has ended.</exception>
    public Task<T?> CallAsync<T>(byte[] method, IMessage request, MessageParser<T> parser) where T : class, IMessage<T>
    {
        var call = new UnaryCall<T>(parser);
        Begin(method, call, request, isLast: true);
        return call.Answer;
    }

    /// <exception cref="BenchException">The connection has ended.</exception>
    public void Begin(byte[] method, GrpcCall call, IMessage first, bool isLast = false)
    {
        lock (_lock)
        {
            ThrowIfEnded();
            (call.Stream, _nextStream) = (_nextStream, _nextStream + 2);
            _calls[call.Stream] = call;
            Frame(Headers, EndHeaders, call.Stream, method);
            Enqueue(call, first, isLast);
        }

        Flush();
    }

    /// <summary>More requests of a call that has begun, in one write.</summary>
    /// <exception cref="BenchException">The connection has ended.</exception>
    public void Send(GrpcCall call, IEnumerable<IMessage> requests)
    {
        lock (_lock)
        {
            ThrowIfEnded();
            foreach (var request in requests)
            {
                Enqueue(call, request, isLast: false);
            }
        }

        Flush();
    }

    /// <summary>Afterwards no call hears anything more.</summary>
    public async ValueTask DisposeAsync()
    {
        _socket.Dispose();
        await _reading;
    }

    private void ThrowIfEnded()
    {
        if (_fault is not null)
        {
            throw new BenchException($"a connection has ended: {_fault}");
        }
    }

    private void Enqueue(GrpcCall call, IMessage request, bool isLast)
    {
        var message = new byte[GrpcCall.PrefixBytes + request.CalculateSize()];
        ArgumentOutOfRangeException.ThrowIfGreaterThan(message.Length, MaxFrameBytes);
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), message.Length - GrpcCall.PrefixBytes);
        request.WriteTo(message.AsSpan(GrpcCall.PrefixBytes));
        _waiting.Enqueue((call, message, isLast));
        Release();
    }

    private void Release()
    {
        for (; _waiting.TryPeek(out var next); _waiting.Dequeue())
        {
            if (!_calls.ContainsKey(next.Call.Stream))
            {
                continue;
            }

            if (next.Message.Length > Math.Min(_window, _streamWindow + next.Call.Credit))
            {
                return;
            }

            _window -= next.Message.Length;
            next.Call.Credit -= next.Message.Length;
            Frame(Data, next.IsLast ? EndStream : (byte)0, next.Call.Stream, next.Message);
        }
    }

    private void Frame(byte type, byte flags, int stream, ReadOnlySpan<byte> payload)
    {
        var frame = _output.GetSpan(FrameHeaderBytes + payload.Length);
        BinaryPrimitives.WriteInt32BigEndian(frame, (payload.Length << 8) | type);
        frame[4] = flags;
        BinaryPrimitives.WriteInt32BigEndian(frame[5..], stream);
        payload.CopyTo(frame[FrameHeaderBytes..]);
        _output.Advance(FrameHeaderBytes + payload.Length);
    }

    private void Grant(int stream, int bytes)
    {
        Span<byte> payload = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(payload, bytes);
        Frame(WindowUpdate, 0, stream, payload);
    }

    private void Flush()
    {
        lock (_lock)
        {
            if (_isWriting || _isReading || _output.WrittenCount == 0)
            {
                return;
            }

            (_isWriting, _output, _spare) = (true, _spare, _output);
        }

        _ = WriteAsync();
    }

    private async Task WriteAsync()
    {
        try
        {
            for (var rest = _spare.WrittenMemory; !rest.IsEmpty;)
            {
                rest = rest[await _socket.SendAsync(rest)..];
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            // The reader meets the same, and tells the calls.
            return;
        }

        lock (_lock)
        {
            _spare.ResetWrittenCount();
            _isWriting = false;
        }

        Flush();
    }

    private async Task ReadAsync()
    {
        var buffer = new byte[16 * MaxFrameBytes];
        var reason = "the server has closed it";
        try
        {
            for (int filled = 0, read; (read = await _socket.ReceiveAsync(buffer.AsMemory(filled))) > 0;)
            {
                Volatile.Write(ref _isReading, true);
                filled = TakeFrames(buffer.AsSpan(0, filled + read));
                Volatile.Write(ref _isReading, false);
                Flush();
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException or IOException)
        {
            reason = fault.Message.ReplaceLineEndings(" ");
        }

        GrpcCall[] open;
        lock (_lock)
        {
            (_fault, open) = (reason, [.. _calls.Values]);
            _calls.Clear();
        }

        Array.ForEach(open, static call => call.End());
    }

    /// <returns>The length of the frame that is not whole, which is moved to the front.</returns>
    private int TakeFrames(Span<byte> buffer)
    {
        var rest = buffer;
        while (rest.Length >= FrameHeaderBytes
            && FrameHeaderBytes + (BinaryPrimitives.ReadInt32BigEndian(rest) >>> 8) is var end && end <= rest.Length)
        {
            var (type, flags, stream) = (rest[3], rest[4], BinaryPrimitives.ReadInt32BigEndian(rest[5..]));
            var payload = rest[FrameHeaderBytes..end];
            var isLast = type == Reset || (type is Data or Headers && (flags & EndStream) != 0);
            var call = Account(type, flags, stream, payload, isLast);
            if (type == Data)
            {
                call?.Take((flags & Padded) == 0 ? payload : payload[1..^payload[0]]);
            }

            if (isLast)
            {
                call?.End();
            }

            rest = rest[end..];
        }

        rest.CopyTo(buffer);
        return rest.Length;
    }

    /// <summary>What a frame means to the connection.</summary>
    /// <returns>The call that it belongs to, if any.</returns>
    private GrpcCall? Account(byte type, byte flags, int stream, ReadOnlySpan<byte> payload, bool isLast)
    {
        lock (_lock)
        {
            _ = isLast ? _calls.Remove(stream, out var call) : _calls.TryGetValue(stream, out call);
            switch (type)
            {
                case Data:
                    _received = Consume(0, _received + payload.Length);
                    call?.Received = Consume(stream, call.Received + payload.Length);
                    break;
                case Settings when (flags & Ack) == 0:
                    for (; !payload.IsEmpty; payload = payload[6..])
                    {
                        var isWindow = BinaryPrimitives.ReadInt16BigEndian(payload) == InitialWindowSetting;
                        _streamWindow = isWindow ? BinaryPrimitives.ReadInt32BigEndian(payload[2..]) : _streamWindow;
                    }

                    Frame(Settings, Ack, 0, []);
                    break;
                case Ping when (flags & Ack) == 0:
                    Frame(Ping, Ack, 0, payload);
                    break;
                case WindowUpdate when stream == 0:
                    _window += BinaryPrimitives.ReadInt32BigEndian(payload);
                    break;
                case WindowUpdate:
                    call?.Credit += BinaryPrimitives.ReadInt32BigEndian(payload);
                    break;
            }

            Release();
            return call;
        }
    }

    /// <returns>How many of the bytes that were received are not yet granted anew.</returns>
    private int Consume(int stream, int received)
    {
        if (received < OwnWindow / 2)
        {
            return received;
        }

        Grant(stream, received);
        return 0;
    }

    private sealed class UnaryCall<T>(MessageParser<T> parser) : GrpcCall where T : class, IMessage<T>
    {
        private readonly TaskCompletionSource<T?> _answer = new();
        private T? _response;

        public Task<T?> Answer => _answer.Task;

        public override void End() => _answer.SetResult(_response);

        protected override void Hear(ReadOnlySpan<byte> message) => _response = parser.ParseFrom(message);
    }
}
