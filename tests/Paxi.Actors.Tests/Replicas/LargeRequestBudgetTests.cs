using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.StateMachines;
using Xunit;

namespace Paxi.Actors.Tests.Replicas;

/// <summary>The budget in these tests has room for one request.</summary>
public sealed class LargeRequestBudgetTests : ITimeProvider
{
    private static readonly byte[] s_body = new byte[20_000];

    private readonly List<IClientReply> _sent = [];
    private readonly LargeRequestBudget _budget;

    public LargeRequestBudgetTests() => _budget = new(heapBytes: 1 << 20, this, (_, reply) => _sent.Add(reply));

    public TimeSpan MonotonicClock { get; private set; }

    public TimeSpan HighResMonotonicClock => MonotonicClock;

    public DateTimeOffset Now => DateTimeOffset.UnixEpoch + MonotonicClock;

    private IEnumerable<ulong> Refused => _sent.OfType<ClientRefusal>().Select(static refusal => refusal.Session);

    [Fact]
    public void A_session_that_is_alone_never_waits() =>
        Assert.All(Enumerable.Range(1, 20), sequence => Assert.True(TryAdmit(session: 1, sequence)));

    [Fact]
    public void The_oldest_waiting_request_is_refused_only_when_its_retry_has_room()
    {
        Fill(sessions: 3);
        _budget.OnTick();
        Assert.Equal([1], ProgressNotice.Sequences((ClientReplies)_sent.Single(static reply => reply.Session == 2)));
        Assert.Empty(Refused);

        Answer(session: 1);

        Assert.Equal([2UL], Refused);
        Assert.True(TryAdmit(session: 1, sequence: 2));
        Assert.False(TryAdmit(session: 1, sequence: 3));
        Assert.True(TryAdmit(session: 2));
    }

    [Fact]
    public void A_lost_answer_and_a_missing_retry_release_their_room()
    {
        Fill(sessions: 3);
        Tick(LargeRequestBudget.AnswerTimeout);
        Assert.Equal([2UL], Refused);
        Tick(LargeRequestBudget.RetryTimeout);
        Assert.Equal([2UL, 3UL], Refused);
    }

    [Fact]
    public void A_replica_that_answers_nothing_stops_its_notices()
    {
        Fill(sessions: 3);
        Tick(LargeRequestBudget.AnswerTimeout);
        Assert.True(TryAdmit(session: 2));
        Tick(LargeRequestBudget.TickInterval);
        Assert.Empty(_sent.OfType<ClientReplies>());
    }

    [Fact]
    public void Unanswered_writes_do_not_delay_a_client_that_writes_one_value_at_a_time()
    {
        Assert.True(TryAdmit(session: 1));
        Assert.True(TryAdmit(session: 2));
        Answer(session: 2);
        Assert.True(TryAdmit(session: 2, sequence: 2));
        Assert.False(TryAdmit(session: 2, sequence: 3));
    }

    [Fact]
    public void A_late_retry_is_admitted_although_the_budget_is_full_again()
    {
        Fill(sessions: 3);
        Answer(session: 1);
        Tick(LargeRequestBudget.RetryTimeout);
        Assert.True(TryAdmit(session: 3));
        Assert.True(TryAdmit(session: 2));
    }

    [Fact]
    public void The_queue_is_bounded()
    {
        Fill(sessions: LargeRequestBudget.MaxWaiting + 10);
        Assert.NotEqual(0, _sent.RemoveAll(static reply => DropNotice.Read(reply) is not null));
        _budget.OnTick();
        Assert.Equal(LargeRequestBudget.MaxWaiting, _sent.Count(static reply => reply.Session > 1));
    }

    private void Fill(ulong sessions)
    {
        Assert.True(TryAdmit(session: 1));

        // This session fills the budget of first requests.
        Assert.True(TryAdmit(session: 0));
        for (var session = 2UL; session <= sessions; session++)
        {
            Assert.False(TryAdmit(session));
        }
    }

    private bool TryAdmit(ulong session, long sequence = 1) =>
        _budget.TryAdmit(BatchWriter.Block(session, 1, [(sequence, s_body)]), request: sequence, ActorRefs.Nobody);

    private void Tick(TimeSpan after)
    {
        MonotonicClock += after;
        _budget.OnTick();
    }

    private void Answer(ulong session)
    {
        var results = new ResultBlocks(1);
        results.Begin(session);
        results.Add(1, CommandStatus.Done, []);
        _budget.Release(new ClientReplies(session, default, 0, Ballot.Zero, 0, 1, results.ToBlocks()[0].Results));
    }
}
