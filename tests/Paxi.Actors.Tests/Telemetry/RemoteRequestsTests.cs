using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Telemetry;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Telemetry;

public sealed class RemoteRequestsTests
{
    private const ulong Session = 7;

    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ReplicaId s_leader = new(1, 2);
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(10);
    private static readonly Set s_write = new("key", new byte[1]);

    private readonly Clock _clock = new();
    private readonly Observer _observer = new();
    private readonly Client _client = new("paxi-client", "client");
    private readonly RemoteRequests _requests;
    private int _scheduled;

    public RemoteRequestsTests() => _requests = new(s_self, _observer, s_timeout, _clock, () => _scheduled++);

    [Fact]
    public void A_retried_command_counts_once_from_its_first_arrival()
    {
        Begin(Block(s_write, new Get("key"), new Scan(KeyRange.Of("key"))));
        _requests.Refuse(Block(s_write));
        _clock.MonotonicClock = TimeSpan.FromSeconds(2);
        Begin(Block(s_write));

        _requests.Answer(Results(3, CommandStatus.Done));
        _requests.Answer(Results(3, CommandStatus.Done));

        Assert.Equal([(false, Outcome.Done, 2), (true, Outcome.Done, 2), (true, Outcome.Done, 2)], _observer.Recorded);
    }

    [Theory]
    [InlineData(1, 0, Outcome.Unknown)]
    [InlineData(2, 1, Outcome.Unknown)]
    [InlineData(2, 2, Outcome.Failed)]
    public void A_command_without_a_result_counts_after_the_timeout(int attempts, int refusals, Outcome expected)
    {
        Enumerable.Range(0, attempts).ToList().ForEach(_ => Begin(Block(s_write)));
        Enumerable.Range(0, refusals).ToList().ForEach(_ => _requests.Refuse(Block(s_write)));
        _requests.Expire();
        Assert.Empty(_observer.Recorded);

        _clock.MonotonicClock = s_timeout;
        _requests.Expire();

        Assert.Equal([(false, expected, 10)], _observer.Recorded);
        Assert.Equal(2, _scheduled);
    }

    [Theory]
    [InlineData(CommandStatus.Invalid, StoreFault.NoSuchLease, Outcome.Failed)]
    [InlineData(CommandStatus.Refused, StoreFault.Full, Outcome.Failed)]
    [InlineData(CommandStatus.ResultDropped, StoreFault.Full, Outcome.Unknown)]
    [InlineData(CommandStatus.Invalid, StoreFault.NoOrder, null)]
    [InlineData(CommandStatus.Refused, StoreFault.NotBegun, null)]
    [InlineData(CommandStatus.SessionExpired, StoreFault.Full, null)]
    public void A_result_that_the_client_handles_itself_is_no_failure(
        CommandStatus status, StoreFault fault, Outcome? expected)
    {
        Begin(Block(s_write));

        _requests.Answer(Results(1, status, StoreRefusals.Body(fault, "reason")));
        _clock.MonotonicClock = s_timeout;
        _requests.Expire();

        Assert.Equal(expected, _observer.Recorded.Select(static one => (Outcome?)one.Outcome).SingleOrDefault());
    }

    [Fact]
    public void A_refused_first_put_is_no_failure_but_an_ended_lease_is()
    {
        var guarded = Assert.Throws<InvalidCommandException>(static () => new FirstPutGuard(0, 0).Check(5, 0));
        var ended = StoreRefusals.Of(StoreFault.NoSuchLease, "lease 1 has ended", oldest: 1, revision: 5);

        Begin(Block(s_write));
        _requests.Answer(Results(1, CommandStatus.Invalid, Encoding.UTF8.GetBytes(guarded.Message)));
        Assert.Empty(_observer.Recorded);

        Begin(Block(s_write));
        _requests.Answer(Results(1, CommandStatus.Invalid, Encoding.UTF8.GetBytes(ended.Message)));
        Assert.Equal([(false, Outcome.Failed, 0)], _observer.Recorded);
    }

    [Theory]
    [InlineData(1, false, 0)]
    [InlineData(2, true, 0)]
    [InlineData(2, false, 1)]
    public void An_opening_counts_only_if_it_is_repeated_without_success(int attempts, bool succeeds, int expected)
    {
        Enumerable.Range(0, attempts).ToList().ForEach(_ => Begin(BatchWriter.Block(Session, 1, [(1, default)])));
        if (succeeds)
        {
            _requests.Answer(Results(1, CommandStatus.Done));
        }

        ExpireAt(s_timeout);

        Assert.Equal(Enumerable.Repeat((false, Outcome.Unknown, 10), expected), _observer.Recorded);
    }

    [Fact]
    public void Commands_that_the_leader_answers_directly_after_a_hint_do_not_count()
    {
        Begin(Block(s_write, s_write));
        Begin(Block(s_write, s_write));
        _requests.Answer(Results(1, CommandStatus.Done) with { Leader = s_leader });

        // The client has sent this one before it got the hint.
        _clock.MonotonicClock = TimeSpan.FromMilliseconds(100);
        Begin(Write(3));
        ExpireAt(s_timeout);
        ExpireAt(2 * s_timeout);

        Assert.Equal([(false, Outcome.Done, 0)], _observer.Recorded);
    }

    [Fact]
    public void A_command_that_is_refused_with_a_hint_does_not_count()
    {
        Begin(Write(1));
        _requests.Refuse(Write(1));
        _requests.Answer(new ClientRefusal(Session, 1, RefusalReason.Overloaded, s_leader));

        ExpireAt(s_timeout);

        Assert.Empty(_observer.Recorded);
    }

    [Fact]
    public void The_commands_of_a_client_that_stays_despite_a_hint_count()
    {
        var hint = Results(1, CommandStatus.Done) with { Leader = s_leader };
        Begin(Block(s_write, s_write));
        _requests.Answer(hint);
        Begin(Write(2));
        _requests.Answer(hint);
        _clock.MonotonicClock = TimeSpan.FromSeconds(2);
        Begin(Write(3));

        ExpireAt(TimeSpan.FromSeconds(12));

        Assert.Equal(2, _observer.Recorded.Count(static one => one.Outcome == Outcome.Unknown));
    }

    [Fact]
    public void A_hint_is_forgotten_and_then_needs_no_timer()
    {
        Begin(Write(1));
        _requests.Answer(Results(1, CommandStatus.Done) with { Leader = s_leader });

        ExpireAt(s_timeout);
        ExpireAt(2 * s_timeout);

        Assert.Equal(2, _scheduled);
    }

    [Theory]
    [InlineData(1, false, null)]
    [InlineData(1, true, null)]
    [InlineData(5, false, Outcome.Unknown)]
    [InlineData(5, true, Outcome.Failed)]
    public void A_dropped_command_counts_once_if_its_client_comes_back(int attempts, bool isRefused, Outcome? expected)
    {
        for (var request = 1; request <= attempts; request++)
        {
            _requests.Drop(new(Session, request, ReadMode.Log, Write(1)), _client, isRefused);
        }

        Assert.Empty(_observer.Recorded);
        ExpireAt(s_timeout);

        Assert.Equal(expected, _observer.Recorded.Select(static one => (Outcome?)one.Outcome).SingleOrDefault());
        Assert.All(_observer.Recorded, static one => Assert.Equal(10, one.Seconds));
    }

    [Theory]
    [InlineData("paxi-client", "client", ReadMode.Log, 1)]
    [InlineData("paxi", "paxi/client", ReadMode.Log, 1)]
    [InlineData("paxi", "client", ReadMode.Log, 0)]
    [InlineData("paxi", "local-client", ReadMode.Log, 0)]
    [InlineData("paxi-client", "client", ReadMode.Any, 0)]
    public void A_dropped_request_counts_unless_a_server_sent_it_or_it_may_be_a_watch(
        string system, string path, ReadMode mode, int expected)
    {
        var client = new Client(system, path);

        _requests.Drop(new(Session, 1, mode, Block(s_write)), client, isRefused: false);
        _requests.Drop(new(Session, 2, mode, Block(s_write)), client, isRefused: false);
        _requests.Drop(new(Session, 3, mode, Batch.NoOp), client, isRefused: true);
        ExpireAt(s_timeout);

        Assert.Equal(expected, _observer.Recorded.Count);
    }

    [Fact]
    public void Commands_allocate_nothing()
    {
        Command[] kinds = [s_write, new Get("key"), new Conditional([], [new Scan(KeyRange.Of("key"))], [])];
        var block = Block([.. Enumerable.Range(0, 999).Select(number => kinds[number % kinds.Length])]);
        var results = Results(block.Count, CommandStatus.Done);
        Serve();

        var before = GC.GetAllocatedBytesForCurrentThread();
        Serve();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, block.Count - 1);
        Assert.Equal(666, _observer.Recorded.Count(static one => one.IsRead));

        void Serve()
        {
            _observer.Recorded.Clear();
            Begin(block);
            _requests.Answer(results);
        }
    }

    private static Batch Block(params Command[] commands) => BatchWriter.Block(
        Session, 1, [.. commands.Select(static (command, index) => (index + 1L, Encode(command)))]);

    private static Batch Write(long sequence) => BatchWriter.Block(Session, 1, [(sequence, Encode(s_write))]);

    private static ReadOnlyMemory<byte> Encode(Command command) => PendingCommand.Of(command, ActorRefs.Nobody).Body;

    private static ClientReplies Results(int count, CommandStatus status, byte[]? body = null)
    {
        var writer = new WireWriter();
        for (var sequence = 1; sequence <= count; sequence++)
        {
            writer.VarInt(sequence);
            writer.Byte((byte)status);
            writer.Bytes(body.AsSpan());
        }

        return new ClientReplies(Session, s_self, 0, Ballot.Zero, 0, count, writer.WrittenMemory);
    }

    private void Begin(Batch block) => _requests.Begin(block, ReadMode.Log, isStore: true, _client);

    private void ExpireAt(TimeSpan time)
    {
        _clock.MonotonicClock = time;
        _requests.Expire();
    }

    private sealed class Observer : IRequestObserver
    {
        public List<(bool IsRead, Outcome Outcome, int Seconds)> Recorded { get; } = [];

        public bool IsEnabled => true;

        public void Record(bool isRead, Outcome outcome, TimeSpan duration) =>
            Recorded.Add((isRead, outcome, duration.Seconds));
    }

    private sealed class Client(string system, string path) : MinimalActorRef
    {
        public override ActorPath Path { get; } = ActorPath.Parse($"akka://{system}/user/{path}");

        public override IActorRefProvider Provider => throw new NotSupportedException();
    }

    private sealed class Clock : ITimeProvider
    {
        public DateTimeOffset Now => DateTimeOffset.UnixEpoch + MonotonicClock;

        public TimeSpan MonotonicClock { get; set; }

        public TimeSpan HighResMonotonicClock => MonotonicClock;
    }
}
