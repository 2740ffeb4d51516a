using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>A session and its parts without an actor. Zone 1 has the replicas with indexes 0 and 1.</summary>
public sealed class SessionPartsTests
{
    private static readonly long Second = TimeSpan.TicksPerSecond;

    private static readonly ClientSettings Settings = new(
        [new(1, 1), new(1, 2), new(2, 1)], TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(1), ReadMode.Log, 8, 8);

    private readonly Sink _sink = new();

    [Fact]
    public void The_queue_skips_cancelled_commands_and_sends_retried_ones_first()
    {
        var ledger = new CommandLedger(_sink);
        var (queue, window) = (new CommandQueue(ledger), new CommandWindow(2, Settings.RetryInterval));
        var (cancelled, next, last, retried) = (Write(), Write(), Write(), Write());
        Array.ForEach([cancelled, next, last, retried], ledger.Add);
        Array.ForEach([cancelled, next, last], queue.Enqueue);
        queue.Cancel(cancelled);
        Assert.Equal(2, queue.Count);

        queue.Prepend([retried]);
        queue.MoveTo(window, new BlockSender(ReadMode.Log, Settings, _sink), now: 0);
        Assert.Equal([retried, next], window.InFlight);
        queue.Expire(command => command.Deadline <= last.Deadline);
        Assert.Equal((0, 2L * next.Body.Length), (queue.Count, ledger.Bytes));
        Assert.Equal([Outcome.Failed, Outcome.Failed], _sink.Outcomes);
    }

    [Fact]
    public void A_command_cannot_end_twice_and_numbers_cannot_restart_while_one_is_in_flight()
    {
        var (ledger, command) = (new CommandLedger(_sink), Write());
        var window = new CommandWindow(2, Settings.RetryInterval);
        window.Add(command);
        Assert.Throws<InvalidOperationException>(window.Reset);
        ledger.Abandon(command, Cause.Cancelled);
        Assert.Throws<InvalidOperationException>(() => ledger.Abandon(command, Cause.TimedOut));
    }

    [Fact]
    public void A_pause_grows_up_to_the_retry_interval_and_is_short_again_after_a_reply()
    {
        var backoff = new Backoff(Settings.RetryInterval, new Random(1));
        for (var refusal = 0; refusal < 20; refusal++)
        {
            backoff.Pause(0);
        }

        Assert.InRange(backoff.Until, Second / 2, Second);
        backoff.Reset();
        backoff.Pause(0);
        Assert.InRange(backoff.Until, Second / 200, Second / 100);
    }

    [Fact]
    public void A_session_leaves_its_zone_last_and_returns_only_after_a_served_probe()
    {
        var home = new HomeZone(Settings, _sink);
        var replicas = new ReplicaSelector(ReadMode.Log, Settings with { Own = 2 }, home, first: 0);
        replicas.Follow(Settings.Replicas[2], 0);
        replicas.OnDisconnected(0, 0);
        Assert.Equal((1, false), (replicas.Target, replicas.UsesOtherZone));
        replicas.OnDisconnected(1, 0);
        replicas.PingHome(0);
        Assert.Null(replicas.FindProbeTarget(Second));

        var ping = _sink.Sent[1];
        home.OnRefusal(new ClientRefusal(ping.Session, ping.Request, RefusalReason.Unsupported, null), Second);
        Assert.Equal(1, replicas.FindProbeTarget(Second));
        replicas.StartProbe(1, request: 7, Second);
        replicas.OnResult(7, CommandStatus.Refused);
        replicas.OnResult(6, CommandStatus.Done);
        Assert.True(replicas.UsesOtherZone);
        replicas.OnResult(7, CommandStatus.Done);
        Assert.Equal(1, replicas.Target);
    }

    [Fact]
    public void A_command_whose_session_has_expired_ends_although_the_next_result_is_malformed()
    {
        var (session, command) = StartOpening();
        session.OnReplies(Results(session, 1, (1, CommandStatus.Done, 0)), 0);
        Assert.Throws<WireFormatException>(
            () => session.OnReplies(Results(session, 2, (2, CommandStatus.SessionExpired, sizeof(ulong))), 0));
        Assert.True(command.HasEnded);
        Assert.Equal([Outcome.Unknown], _sink.Outcomes);
    }

    [Fact]
    public void An_expiry_of_a_number_that_was_never_sent_does_not_disturb_the_opening()
    {
        var (session, command) = StartOpening();
        session.OnReplies(Results(session, 1, (9, CommandStatus.SessionExpired, sizeof(ulong))), 0);
        session.OnReplies(Results(session, 1, (1, CommandStatus.Done, 0)), 0);
        Assert.Equal((true, 2L), (session.IsOpen, command.Sequence));
    }

    private static PendingCommand Write()
    {
        var command = PendingCommand.Of(new Set("key", "value"u8.ToArray()), new TaskCompletionSource<Reply>());
        command.Accept(Settings, 0);
        return command;
    }

    /// <summary>A message that claims to have <paramref name="count"/> results, and has one.</summary>
    private static ClientReplies Results(
        ClientSession session, int count, (long Sequence, CommandStatus Status, int Bytes) result)
    {
        var writer = new WireWriter();
        writer.VarInt(result.Sequence);
        writer.Byte((byte)result.Status);
        writer.Bytes(new byte[result.Bytes]);
        var leader = Settings.Replicas[0];
        return new ClientReplies(session.Id, leader, 7, new Ballot(3, leader), 9, count, writer.ToArray());
    }

    private (ClientSession Session, PendingCommand Queued) StartOpening()
    {
        var session = new ClientSession(ReadMode.Log, Settings, _sink, new HomeZone(Settings, _sink), new Random(1), 0);
        var command = Write();
        session.Add(command);
        session.Flush(0);
        return (session, command);
    }

    private sealed class Sink : IRequestSink
    {
        private ulong _lastSession;

        public List<ClientRequests> Sent { get; } = [];

        public List<Outcome> Outcomes { get; } = [];

        public void Send(ReplicaId to, ClientRequests requests) => Sent.Add(requests);

        public ulong ChooseSession(ulong floor) => ++_lastSession;

        public void Ended(Outcome outcome) => Outcomes.Add(outcome);
    }
}
