using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Rounds;

/// <summary>Questions to the members: who is asked, who is counted, and when a question is over.</summary>
public sealed class RoundTableTests
{
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_second = new(1, 2);
    private static readonly ReplicaId s_third = new(1, 3);
    private readonly Sent _sent = new();
    private readonly Ticking _role = new();
    private readonly RoundTable _rounds;

    public RoundTableTests() => _rounds = Table(TimeSpan.FromMilliseconds(500));

    private RoundTable Table(TimeSpan patience) => new(new ReplicaContext
    {
        Self = s_first,
        Quorums = QuorumSystem.Majority([s_first, s_second, s_third]),
        Links = _sent,
        Store = new MemoryJournalStore(),
        Journal = ActorRefs.Nobody,
        Settings = Reference.Section(Akka.Configuration.Config.Empty),
        StateMachine = static () => new KeyValueStore(),
        Random = static _ => new SeededRandom(3),
    }, _role, "test", TimeSpan.FromMilliseconds(100), patience);

    [Fact]
    public void A_question_to_a_few_goes_to_all_before_it_is_given_up()
    {
        var rounds = Table(TimeSpan.FromMilliseconds(100));
        var slow = new Question(rounds.Next());
        rounds.Begin(slow);
        rounds.Repeat();
        rounds.End(slow);
        _sent.Take();

        rounds.Begin(new Question(rounds.Next()) { First = VoteSet.Empty.With(0) });
        Assert.Equal([s_first], _sent.Take());
        Assert.Contains(Enumerable.Range(0, 10), _ => rounds.Repeat().Count > 0);
        Assert.Equal([s_first, s_second, s_third], _sent.Take());
    }

    [Fact]
    public void Each_member_is_counted_once_and_strangers_never()
    {
        var round = Begin();
        Assert.Equal([s_first, s_second, s_third], _sent.Take());
        Assert.True(_rounds.TryTake<Question>(round.Number, s_second, out var found));
        Assert.Same(round, found);
        Assert.False(_rounds.TryTake<Question>(round.Number, s_second, out _));
        Assert.False(_rounds.TryTake<Question>(round.Number, new ReplicaId(2, 1), out _));
        Assert.False(_rounds.TryTake<Question>(round.Number + 1, s_third, out _));
        Assert.False(_rounds.TryTake<OtherQuestion>(round.Number, s_third, out _));
        Assert.Equal(1, round.Answered.Count);
        _rounds.End(round);
        Assert.False(_rounds.TryTake<Question>(round.Number, s_third, out _));
    }

    [Fact]
    public void The_silent_are_asked_again_and_in_the_end_the_question_is_given_up()
    {
        var round = Begin();
        _sent.Take();
        Assert.True(_rounds.TryTake<Question>(round.Number, s_third, out _));
        var asked = new List<ReplicaId>();
        var ticks = 0;
        for (IReadOnlyList<Round> over = []; over.Count == 0; over = _rounds.Repeat(), ticks++)
        {
            asked.AddRange(_sent.Take());
        }

        Assert.Equal([s_first, s_second], asked.Distinct());
        Assert.InRange(asked.Count, 6, 12);

        // Half an interval each.
        Assert.Equal(11, ticks);
        Assert.Equal(0, _rounds.Count);
        Assert.False(_role.IsTicking);
    }

    [Fact]
    public void Members_that_have_already_answered_are_not_asked()
    {
        var number = _rounds.Next();
        _rounds.Begin(new Question(number) { Answered = VoteSet.Empty.With(0).With(2) });
        Assert.Equal([s_second], _sent.Take());
        Assert.True(_role.IsTicking);
    }

    private Question Begin()
    {
        var round = new Question(_rounds.Next());
        _rounds.Begin(round);
        return round;
    }

    private sealed record Hello : IWireMessage;

    private sealed class Question(long number) : Round(number, new Hello());

    private sealed class OtherQuestion(long number) : Round(number, new Hello());

    private sealed class Sent : ILinks
    {
        private readonly List<ReplicaId> _to = [];

        public void Send(ReplicaId to, IWireMessage message) => _to.Add(to);

        public void Broadcast(IWireMessage message) => throw new NotSupportedException();

        public List<ReplicaId> Take()
        {
            var taken = _to.ToList();
            _to.Clear();
            return taken;
        }
    }

    /// <summary>Knows only whether there is a timer.</summary>
    private sealed class Ticking : IWithTimers, ITimerScheduler
    {
        public bool IsTicking { get; private set; }

        public ITimerScheduler Timers
        {
            get => this;
            set => throw new NotSupportedException();
        }

        public IReadOnlyCollection<object> ActiveTimers => IsTicking ? [RoundsDue.Instance] : [];

        public void StartPeriodicTimer(object key, object msg, TimeSpan interval) => IsTicking = true;

        public void StartPeriodicTimer(object key, object msg, TimeSpan interval, IActorRef sender) => IsTicking = true;

        public void StartPeriodicTimer(object key, object msg, TimeSpan initialDelay, TimeSpan interval) => IsTicking = true;

        public void StartPeriodicTimer(object key, object msg, TimeSpan initialDelay, TimeSpan interval, IActorRef sender) => IsTicking = true;

        public void StartSingleTimer(object key, object msg, TimeSpan timeout) => throw new NotSupportedException();

        public void StartSingleTimer(object key, object msg, TimeSpan timeout, IActorRef sender) => throw new NotSupportedException();

        public bool IsTimerActive(object key) => IsTicking;

        public void Cancel(object key) => IsTicking = false;

        public void CancelAll() => IsTicking = false;
    }
}
