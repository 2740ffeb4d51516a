using System.Buffers;
using System.Text;
using Grpc.Core;
using Paxi.Node.Rpc;
using Xunit;
using static Paxi.Node.Tests.Rpc.RpcPeer;

namespace Paxi.Node.Tests.Rpc;

/// <summary>What no real client can be made to do. The tests with etcdctl and dotnet-etcd have the rest.</summary>
public sealed class RpcConnectionTests
{
    [Theory]
    [InlineData(0, 16_384)]
    [InlineData(100, 1)]
    [InlineData(60_000, 16_384)]
    [InlineData(60_000, 777)]
    public async Task A_request_is_answered_however_it_is_cut(int length, int frameBytes)
    {
        await using var peer = new RpcPeer();
        peer.Open(1, Echo);
        peer.SendData(1, Message(length), isLast: false, frameBytes);
        peer.Send(FrameType.Data, Frame.EndStream, 1);
        var (data, status) = await peer.ResponseAsync(1);
        Assert.Equal(Message(length), data);
        Assert.Equal("0", status);
    }

    [Fact]
    public async Task Padding_priority_and_continued_headers_are_read()
    {
        await using var peer = new RpcPeer();
        peer.Send(FrameType.Headers, Frame.Padded | Frame.HasPriority, 1, [2, 0, 0, 0, 0, 9, .. Block(Echo)[..7], 0, 0]);
        peer.Send(FrameType.Continuation, Frame.EndHeaders, 1, Block(Echo)[7..]);
        peer.Send((FrameType)77, 0, 1, 1, 2, 3);
        peer.Send(FrameType.Data, Frame.Padded | Frame.EndStream, 1, [1, .. Message(5), 0]);
        Assert.Equal(Message(5), (await peer.ResponseAsync(1)).Data);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(0)]
    public async Task A_response_keeps_within_the_window_of(int stream)
    {
        await using var peer = new RpcPeer();
        var (window, message) = (stream == 0 ? Frame.FirstWindow : 1000, Message(90_000));
        peer.Send(FrameType.Settings, 0, 0, [0, 4, .. Number(stream == 0 ? 1 << 20 : window)]);
        peer.Send(FrameType.WindowUpdate, 0, 0, Number(stream << 20));
        peer.Ask(1, Echo, 90_000);
        var got = 0;
        await peer.NextAsync(frame => (got += frame.Type == FrameType.Data ? frame.Length : 0) >= window);
        Assert.Equal(window, got);
        Assert.DoesNotContain(await peer.SettleAsync(), static frame => frame.Stream == 1);

        peer.Send(FrameType.WindowUpdate, 0, stream, Number(message.Length - window));
        Assert.Equal(message[window..], (await peer.ResponseAsync(1)).Data);
    }

    [Fact]
    public async Task A_stream_without_a_window_holds_up_no_other_and_goes_on_by_a_setting()
    {
        await using var peer = new RpcPeer();
        peer.Send(FrameType.Settings, 0, 0, [0, 4, .. Number(0)]);
        peer.Ask(1, Echo);
        peer.Ask(3, Echo);
        peer.Send(FrameType.WindowUpdate, 0, 3, Number(100));
        Assert.Equal("0", (await peer.ResponseAsync(3)).Status);
        peer.Send(FrameType.Settings, 0, 0, [0, 4, .. Number(100)]);
        Assert.Equal(Message(3), (await peer.ResponseAsync(1)).Data);
    }

    [Fact]
    public async Task Responses_that_wait_for_the_connection_take_turns_but_for_one_that_was_reset()
    {
        await using var peer = new RpcPeer();
        peer.Send(FrameType.Settings, 0, 0, [0, 4, .. Number(1 << 20)]);
        peer.Ask(1, Echo, 99_000);
        var got = 0;
        await peer.NextAsync(frame => (got += frame.Type == FrameType.Data ? frame.Length : 0) == Frame.FirstWindow);
        peer.Ask(3, Echo);
        peer.Ask(5, Echo);
        peer.Send(FrameType.Reset, 0, 3, Number(8));
        peer.Send(FrameType.WindowUpdate, 0, 0, Number(1 << 20));
        foreach (var stream in (int[])[1, 5, 1, 1])
        {
            Assert.Equal(stream, (await peer.NextAsync(static frame => frame.Type == FrameType.Data)).Head.Stream);
        }
    }

    [Theory]
    [InlineData(1000, 3, 1, 500)]
    [InlineData(1, 20_000, 0, 0)]
    public async Task The_thread_of_the_socket_does_a_bounded_turn(int calls, int length, int least, int most)
    {
        var (outer, elsewhere) = (SynchronizationContext.Current, new Elsewhere());
        SynchronizationContext.SetSynchronizationContext(elsewhere);
        await using var peer = new RpcPeer(isInline: true);
        for (var call = 0; call < calls; call++)
        {
            peer.Ask((2 * call) + 1, Echo, length);
            _ = peer.FlushAsync();
        }

        var begun = peer.Begun;
        SynchronizationContext.SetSynchronizationContext(outer);
        elsewhere.Begin.SetResult();
        Assert.InRange(begun, least, most);
        Assert.Equal(Message(length), (await peer.ResponseAsync((2 * calls) - 1)).Data);
    }

    [Fact]
    public async Task Many_settings_cost_no_more_than_one_for_each_call()
    {
        await using var peer = new RpcPeer();
        for (var stream = 1; stream < 2000; stream += 2)
        {
            peer.Open(stream, Echo);
        }

        await peer.SettleAsync();
        byte[] settings = [.. Enumerable.Range(0, 1000).SelectMany(static bytes => Bytes(FrameType.Settings, 0, 0, [0, 4, .. Number(bytes)]))];
        var before = GC.GetAllocatedBytesForCurrentThread();
        new FrameReader(peer.Call!.Connection).Take(new ReadOnlySequence<byte>(settings));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    [Fact]
    public async Task No_whole_frame_waits_for_further_bytes_wherever_the_buffers_end()
    {
        await using var peer = new RpcPeer();
        peer.Ask(1, Wait);
        await peer.SettleAsync();
        var (reader, frame) = (new FrameReader(peer.Call!.Connection), Bytes(FrameType.Ping, Frame.Ack, 0, new byte[8]));
        byte[] bytes = [.. frame, .. frame, .. frame, .. frame[..4]];
        for (var first = 0; first <= bytes.Length; first++)
        {
            for (var second = first; second <= bytes.Length; second++)
            {
                var head = new Segment(bytes.AsMemory(..first));
                var tail = head.Add(bytes.AsMemory(first..second)).Add(bytes.AsMemory(second..));
                Assert.Equal(4, reader.Take(new ReadOnlySequence<byte>(head, 0, tail, tail.Memory.Length)).Length);
            }
        }
    }

    [Fact]
    public async Task Nothing_is_kept_behind_the_one_request_of_a_call()
    {
        await using var peer = new RpcPeer();
        peer.Open(1, Echo);
        peer.SendData(1, Message(9), isLast: false);
        peer.SendData(1, Message(9), isLast: true);
        Assert.Matches("^8grpc-message.*than the one request", (await peer.ResponseAsync(1)).Status);
    }

    [Fact]
    public async Task An_unknown_outcome_stays_so_after_the_deadline()
    {
        await using var peer = new RpcPeer { IsDeaf = true };
        peer.Release.SetException(new RpcException(new Status(StatusCode.Unknown, "undecided")));
        peer.Open(1, Wait, Field("grpc-timeout", "0n"));
        peer.SendData(1, Message(1), isLast: true);
        Assert.Equal("2grpc-messageundecided", (await peer.ResponseAsync(1)).Status);
    }

    [Fact]
    public async Task A_stream_of_requests_gets_its_window_back_as_they_are_read()
    {
        await using var peer = new RpcPeer();
        peer.Send(FrameType.Settings, 0, 0, [0, 4, .. Number(1 << 24)]);
        peer.Send(FrameType.WindowUpdate, 0, 0, Number(1 << 24));
        peer.Open(1, EchoEach);
        for (var round = 0; round < 10; round++)
        {
            peer.SendData(1, Message(99_000), isLast: false);
            Assert.Equal(Number(Message(99_000).Length), (await peer.NextAsync(static frame => frame is { Type: FrameType.WindowUpdate, Stream: 1 })).Payload);
        }

        peer.Send(FrameType.Data, Frame.EndStream, 1);
        Assert.Equal("0", (await peer.ResponseAsync(1)).Status);
    }

    [Theory]
    [InlineData("0000100000", "8", "at most 100000 bytes; this one has 1048576")]
    [InlineData("0100000000", "12", "compressed")]
    [InlineData("0000000001FF", "13", "not the message")]
    [InlineData("00000000050A", "13", "cut off")]
    [InlineData("", "13", "no request")]
    public async Task A_wrong_request_ends_its_call_alone(string hex, string code, string cause)
    {
        await using var peer = new RpcPeer();
        peer.Open(1, Echo);
        peer.Send(FrameType.Data, Frame.EndStream, 1, Convert.FromHexString(hex));
        Assert.Matches($"^{code}grpc-message.*{cause}", (await peer.ResponseAsync(1)).Status);
        peer.Ask(3, Echo);
        Assert.Equal("0", (await peer.ResponseAsync(3)).Status);
    }

    [Fact]
    public async Task A_refusal_has_its_text_in_ascii_and_stops_the_requests()
    {
        await using var peer = new RpcPeer();
        peer.Open(1, "/t/None");
        Assert.Equal("12grpc-message100 %25 %C3%BC", (await peer.ResponseAsync(1)).Status);
        Assert.Equal(Number(0), (await peer.NextAsync(static frame => frame.Type == FrameType.Reset)).Payload);
    }

    [Fact]
    public async Task A_call_ends_at_its_deadline()
    {
        await using var peer = new RpcPeer();
        peer.Open(1, Wait, Field("grpc-timeout", "1m"));
        peer.SendData(1, Message(1), isLast: true);
        Assert.StartsWith("4grpc-message", (await peer.ResponseAsync(1)).Status, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reset_cancels_the_method_and_nothing_is_answered()
    {
        await using var peer = new RpcPeer();
        peer.Ask(1, Wait);
        peer.Send(FrameType.Reset, 0, 1, Number(8));
        await peer.FlushAsync();
        Assert.NotEqual(StatusCode.OK, await peer.FirstEnd.Task);
        Assert.DoesNotContain(await peer.SettleAsync(), static frame => frame.Stream == 1);
    }

    [Theory]
    [InlineData(false, RpcConnection.MaxCalls)]
    [InlineData(true, 2 * RpcConnection.MaxCalls)]
    public async Task Calls_are_bounded_also_when_each_is_reset(bool resets, int most)
    {
        await using var peer = new RpcPeer { IsDeaf = true };
        for (var stream = 1; stream <= (2 * most) + 1; stream += 2)
        {
            peer.Ask(stream, Wait);
            peer.Send(resets ? Bytes(FrameType.Reset, 0, stream, Number(8)) : []);
        }

        var (head, code) = await peer.NextAsync(static frame => frame.Type == FrameType.Reset);
        Assert.Equal(((2 * most) + 1, (byte)EndCode.RefusedStream), (head.Stream, code[3]));
    }

    [Fact]
    public async Task Closing_finishes_calls_under_way_and_takes_no_other()
    {
        await using var peer = new RpcPeer();
        peer.Ask(1, Wait);
        await peer.SettleAsync();
        peer.Call!.Connection.Close();
        peer.Ask(3, Echo);
        var said = await peer.NextAsync(static frame => frame.Type == FrameType.GoAway);
        Assert.Equal([.. Number(1), .. Number(0)], said.Payload);
        Assert.Equal(FrameType.Reset, (await peer.NextAsync(static frame => frame.Stream == 3)).Head.Type);
        peer.Release.SetResult();
        Assert.Equal("0", (await peer.ResponseAsync(1)).Status);
        await peer.Served;
    }

    [Fact]
    public async Task A_call_that_the_server_gives_up_is_told_so()
    {
        await using var peer = new RpcPeer { IsDeaf = true };
        peer.Ask(1, Wait);
        await peer.SettleAsync();
        peer.GiveUp();
        Assert.Equal("2grpc-messageundecided", (await peer.ResponseAsync(1)).Status);
    }

    [Fact]
    public async Task A_silent_peer_is_asked_whether_it_is_there()
    {
        await using var peer = new RpcPeer();
        await peer.SettleAsync();
        peer.PassSilence();
        peer.PassSilence();
        Assert.Equal(0, (await peer.NextAsync(static frame => frame.Type == FrameType.Ping)).Head.Flags);
    }

    [Fact]
    public async Task Headers_without_an_end_close_the_connection()
    {
        await using var peer = new RpcPeer();
        peer.Send(FrameType.Headers, 0, 1, new byte[Frame.MaxLength]);
        peer.Send(FrameType.Continuation, 0, 1, new byte[Frame.MaxLength]);
        peer.Send(FrameType.Continuation, 0, 1, 0);
        var said = await peer.NextAsync(static frame => frame.Type == FrameType.GoAway);
        Assert.EndsWith("more than 32768 bytes", Encoding.UTF8.GetString(said.Payload), StringComparison.Ordinal);
        await peer.Served;
    }

    [Fact]
    public async Task Http_1_is_told_what_the_port_is_for()
    {
        await using var peer = new RpcPeer(greets: false);
        peer.Send("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
        await peer.FlushAsync();
        Assert.Contains("serves gRPC", Encoding.ASCII.GetString(await peer.ReadAsync(110)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_damage_to_the_frames_makes_the_server_throw_or_hang()
    {
        byte[] whole =
        [
            .. Bytes(FrameType.Settings, 0, 0, [0, 4, .. Number(20)]), .. Bytes(FrameType.Headers, Frame.EndHeaders, 1, Block(EchoEach)),
            .. Bytes(FrameType.Data, 0, 1, [.. Message(9), .. Message(30)]), .. Bytes(FrameType.Headers, 0, 3, Block(Echo)),
            .. Bytes(FrameType.Continuation, Frame.EndHeaders, 3, [0x41, 0x82, 0x18, 0xFF, 0xBE, .. Field("grpc-timeout", "9H")]),
            .. Bytes(FrameType.Data, Frame.EndStream | Frame.Padded, 3, [1, .. Message(4), 0]), .. Bytes(FrameType.WindowUpdate, 0, 1, Number(9)),
            .. Bytes(FrameType.Ping, 0, 0, new byte[8]), .. Bytes(FrameType.Reset, 0, 1, Number(8)),
        ];
        for (var seed = 0; seed < 5000; seed++)
        {
            var (random, damaged) = (new Random(seed), whole.ToArray());
            for (var left = random.Next(4); left >= 0; left--)
            {
                damaged[random.Next(damaged.Length)] ^= (byte)(random.Next(2) == 0 ? 1 << random.Next(8) : random.Next(256));
            }

            var peer = new RpcPeer();
            peer.Send(damaged);
            Assert.Null(await Record.ExceptionAsync(() => peer.DisposeAsync().AsTask()));
        }
    }

    /// <summary>Holds back what leaves the thread.</summary>
    private sealed class Elsewhere : SynchronizationContext
    {
        public TaskCompletionSource Begin { get; } = new();

        public override void Post(SendOrPostCallback d, object? state) => Begin.Task.ContinueWith(_ => d(state), TaskScheduler.Default);
    }

    private sealed class Segment : ReadOnlySequenceSegment<byte>
    {
        public Segment(ReadOnlyMemory<byte> bytes) => Memory = bytes;

        public Segment Add(ReadOnlyMemory<byte> bytes) => (Segment)(Next = new Segment(bytes) { RunningIndex = RunningIndex + Memory.Length });
    }
}
