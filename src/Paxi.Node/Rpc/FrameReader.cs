using System.Buffers;
using System.Buffers.Binary;

namespace Paxi.Node.Rpc;

/// <summary>What the frames mean that come on one connection (RFC 9113, 6). For one thread at a time.</summary>
internal sealed class FrameReader(RpcConnection connection)
{
    /// <summary>Of the headers of a call as they are sent.</summary>
    private const int MaxBlockBytes = 32 << 10;

    /// <summary>In bytes. It is granted anew as bytes come, since the inboxes have their own bounds.</summary>
    private const int Window = 4 << 20;

    private const byte MaxStreamsSetting = 3, FirstWindowSetting = 4;
    private const int SettingBytes = 6;

    private readonly HeaderDecoder _headers = new();

    /// <summary>Headers that are continued, with their first frame.</summary>
    private (Frame First, ArrayBufferWriter<byte> Bytes)? _block;

    private int _received;
    private bool _hasNewFirstWindow;

    /// <summary>The server's first frames.</summary>
    public void Greet()
    {
        Span<byte> settings = [0, MaxStreamsSetting, 0, 0, 0, 0, 0, FirstWindowSetting, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(settings[2..], RpcConnection.MaxCalls);
        BinaryPrimitives.WriteInt32BigEndian(settings[(SettingBytes + 2)..], Inbox.Window(connection.Host.MaxRequestBytes));
        connection.Outbox.Send(FrameType.Settings, 0, 0, settings);
        connection.Outbox.Send(FrameType.WindowUpdate, 0, Window - Frame.FirstWindow);
    }

    /// <returns>What is left, which is no whole frame.</returns>
    /// <exception cref="InvalidDataException">The peer has broken the protocol.</exception>
    public ReadOnlySequence<byte> Take(ReadOnlySequence<byte> bytes)
    {
        while (true)
        {
            bytes = bytes.Slice(Take(bytes.FirstSpan));
            if (LengthOfFirst(bytes) is var length && length > bytes.Length)
            {
                break;
            }

            var whole = ArrayPool<byte>.Shared.Rent(length);
            bytes.Slice(0, length).CopyTo(whole);
            bytes = bytes.Slice(Take(whole.AsSpan(0, length)));
            ArrayPool<byte>.Shared.Return(whole);
        }

        // Once for all settings that came together, since it costs as much as there are calls.
        if (_hasNewFirstWindow)
        {
            _hasNewFirstWindow = false;
            Array.ForEach(connection.Calls(), call => connection.Outbox.Widen(call.Response, 0));
        }

        return bytes;
    }

    private static int LengthOfFirst(ReadOnlySequence<byte> bytes)
    {
        Span<byte> head = stackalloc byte[Frame.HeadBytes];
        return new SequenceReader<byte>(bytes).TryCopyTo(head) ? Frame.HeadBytes + HeadOf(head).Length : int.MaxValue;
    }

    private static Frame HeadOf(ReadOnlySpan<byte> head) => Frame.Read(head) is { Length: <= Frame.MaxLength } frame
        ? frame
        : throw new InvalidDataException($"a frame has more than {Frame.MaxLength} bytes");

    /// <returns>How many bytes were whole frames.</returns>
    private int Take(ReadOnlySpan<byte> bytes)
    {
        var rest = bytes;
        while (rest.Length >= Frame.HeadBytes && HeadOf(rest) is var frame && Frame.HeadBytes + frame.Length <= rest.Length)
        {
            Take(frame, rest.Slice(Frame.HeadBytes, frame.Length));
            rest = rest[(Frame.HeadBytes + frame.Length)..];
        }

        return bytes.Length - rest.Length;
    }

    private void Take(Frame frame, ReadOnlySpan<byte> payload)
    {
        switch (frame)
        {
            case { Type: FrameType.Continuation } when frame.Stream == _block?.First.Stream:
                Continue(frame, payload);
                break;
            case var _ when _block is not null:
                throw new InvalidDataException("headers are not continued");
            case { Type: FrameType.Headers } when int.IsOddInteger(frame.Stream) && frame.Has(Frame.EndHeaders):
                connection.Open(frame.Stream, _headers.Decode(frame.Content(payload)), frame.Has(Frame.EndStream));
                break;
            case { Type: FrameType.Headers } when int.IsOddInteger(frame.Stream):
                _block = (frame, new ArrayBufferWriter<byte>());
                Continue(frame, frame.Content(payload));
                break;
            case { Type: FrameType.Data, Stream: not 0 }:
                TakeData(frame, frame.Content(payload));
                break;
            case { Type: FrameType.Reset, Stream: not 0, Length: 4 }:
                connection.Find(frame.Stream)?.Cancel();
                break;
            case { Type: FrameType.WindowUpdate, Length: 4 }:
                if (connection.Find(frame.Stream) is var call && (call is not null || frame.Stream == 0))
                {
                    connection.Outbox.Widen(call?.Response, Frame.Number(payload));
                }

                break;
            case { Type: FrameType.Settings or FrameType.Ping, Stream: 0 } when frame.Has(Frame.Ack):
                break;
            case { Type: FrameType.Settings, Stream: 0 } when frame.Length % SettingBytes == 0:
                TakeSettings(payload);
                break;
            case { Type: FrameType.Ping, Stream: 0, Length: 8 }:
                connection.Outbox.Send(FrameType.Ping, Frame.Ack, 0, payload);
                break;
            case { Type: FrameType.Priority or FrameType.GoAway or > FrameType.Continuation }:
                break;
            default:
                throw new InvalidDataException($"a frame {frame.Type} of {frame.Length} bytes has no place on stream {frame.Stream}");
        }
    }

    private void Continue(Frame frame, ReadOnlySpan<byte> part)
    {
        var (first, bytes) = _block!.Value;
        bytes.Write(bytes.WrittenCount + part.Length <= MaxBlockBytes
            ? part
            : throw new InvalidDataException($"the headers of a call have more than {MaxBlockBytes} bytes"));
        if (frame.Has(Frame.EndHeaders))
        {
            _block = null;
            connection.Open(first.Stream, _headers.Decode(bytes.WrittenSpan), first.Has(Frame.EndStream));
        }
    }

    private void TakeData(Frame frame, ReadOnlySpan<byte> content)
    {
        if ((_received += frame.Length) >= Window / 4)
        {
            connection.Outbox.Send(FrameType.WindowUpdate, 0, _received);
            _received = 0;
        }

        connection.Find(frame.Stream)?.Take(content, frame.Length - content.Length, frame.Has(Frame.EndStream));
    }

    /// <summary>The others concern what this side never uses.</summary>
    private void TakeSettings(ReadOnlySpan<byte> settings)
    {
        int? window = null;
        for (; !settings.IsEmpty; settings = settings[SettingBytes..])
        {
            window = settings is [0, FirstWindowSetting, ..] ? Frame.Number(settings[2..]) : window;
        }

        if (window is { } bytes)
        {
            connection.Outbox.SetFirstStreamWindow(bytes);
            _hasNewFirstWindow = true;
        }

        connection.Outbox.Send(FrameType.Settings, Frame.Ack, 0, []);
    }
}
