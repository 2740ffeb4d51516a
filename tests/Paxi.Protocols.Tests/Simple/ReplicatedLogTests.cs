using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Simple;
using Xunit;

namespace Paxi.Protocols.Tests.Simple;

/// <summary>The log on a disk that writes only when the test says so.</summary>
public sealed class ReplicatedLogTests : IDisposable
{
    private static readonly ReplicaId s_self = new(1, 1);

    private readonly MemoryJournalStore _store = new();
    private readonly Inbox _journal = new();
    private readonly Inbox _learner = new();
    private Outbox _outbox = null!;
    private ReplicatedLog _log = null!;

    public ReplicatedLogTests() => Restart();

    /// <summary>The terms of the slots from 1 on, with a dash for a discarded entry.</summary>
    private string Terms => string.Join(' ', Enumerable.Range(1, (int)_log.Last).Select(slot =>
        _log.TermAt(slot) is { } term ? $"{term}" : "-"));

    public void Dispose() => _store.Dispose();

    [Fact]
    public void A_commit_takes_effect_when_the_entries_are_durable()
    {
        Append(1, 1);
        Assert.True(_log.Commit(2));
        _outbox.Flush();
        Assert.Equal((0, 0), (_log.Committed, _learner.Messages.Count));
        Assert.Throws<InvariantViolationException>(() => _log.Truncate(2));

        Sync();

        Assert.Equal((2, 2), (_log.Committed, _learner.Messages.Count));
        Assert.False(_log.Commit(2));
    }

    [Fact]
    public void A_truncation_survives_a_restart()
    {
        Append(1, 1, 1, 1);
        Sync();
        _log.Truncate(2);
        Append(2);
        Sync();

        Restart();

        Assert.Equal("1 2", Terms);
    }

    [Fact]
    public void A_gap_is_refused() => Assert.Throws<InvalidOperationException>(() => _log.Append(Entry(2, 1)));

    [Theory]
    [InlineData(3, "1 3 3 3", false)]
    [InlineData(2, "1 2", true)]
    public void Fetched_entries_remove_only_a_conflicting_tail(uint term, string terms, bool isChange)
    {
        Append(1, 3, 3, 3);
        _log.Handle(new Learned([Entry(1, 1), Entry(2, term)]), out var wasChanged);
        Sync();
        Assert.Equal((terms, isChange, 2), (Terms, wasChanged, _log.Committed));

        Restart();

        Assert.Equal(terms, Terms);
    }

    [Theory]
    [InlineData(2, 1, "- 1 2 2", false)]
    [InlineData(2, 1, "- 1 2 2", true)]
    [InlineData(3, 4, "- - 4", false)]
    [InlineData(3, 4, "- - 4", true)]
    [InlineData(6, 4, "- - - - - 4", false)]
    [InlineData(6, 4, "- - - - - 4", true)]
    public void A_snapshot_removes_only_a_conflicting_tail(long slot, uint term, string terms, bool crashesFirst)
    {
        Append(1, 1, 2, 2);
        Sync();
        var header = new SnapshotHeader(slot, new Ballot(term, s_self), 1, 1, new byte[SnapshotHeader.HashBytes]);
        _store.Commit(SnapshotJournal.Complete(header, []), static _ => { });
        if (crashesFirst)
        {
            Restart();
        }
        else
        {
            _log.Handle(new SnapshotDurable(slot, header.Ballot), out _);
        }

        Assert.Equal((terms, slot), (Terms, _log.Committed));
        Assert.Empty(_log.Read(slot, long.MaxValue));
        Sync();
        Restart();
        Assert.Equal(terms, Terms);
    }

    private static LogEntry Entry(long slot, uint term) => new(slot, new Ballot(term, s_self), Batch.NoOp);

    private void Append(params long[] terms) => Array.ForEach(terms, term => _log.Append(term, Batch.NoOp));

    private void Restart()
    {
        _journal.Messages.Clear();
        var context = new ReplicaContext
        {
            Self = s_self,
            Quorums = QuorumSystem.Majority([s_self, new(1, 2), new(1, 3)]),
            Links = null!,
            Store = _store,
            Journal = _journal,
            Settings = Reference.Section(Akka.Configuration.Config.Empty),
            StateMachine = null!,
            Random = null!,
        };
        context.Add(SimpleOptions.LogRoles.Learner, _learner);
        _outbox = new Outbox(_journal, ActorRefs.Nobody);
        _log = new ReplicatedLog(context, new SimpleOptions(context.Settings).Log, _outbox);
        _log.Handle(RolesStarted.Instance, out _);
    }

    private void Sync()
    {
        _outbox.Flush();
        while (_journal.Messages.TryDequeue(out var message))
        {
            var persist = (Persist)message;
            _store.Commit(persist.Writes, static _ => { });
            var done = new Persisted(persist.Token);
            Assert.True(_outbox.Handle(done) || _log.Handle(done, out _));
        }
    }

    private sealed class Inbox : MinimalActorRef
    {
        public Queue<object> Messages { get; } = new();

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "inbox";

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender) => Messages.Enqueue(message);
    }
}
