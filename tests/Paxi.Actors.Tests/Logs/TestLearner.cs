using System.Buffers;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Logs;

/// <summary>
/// The components of one learner without an actor system. It records what they send. The test moves the clock, and
/// timers never fire.
/// </summary>
internal sealed class TestLearner : IRoleHost, ILinks, IDisposable
{
    public static readonly ReplicaId A = new(1, 1), B = new(1, 2), C = new(1, 3);

    private readonly Queue<Persist> _writes = new();
    private readonly LogOptions _options;

    /// <param name="isRepaired">Whether the state machine counts as a custom one without versions.</param>
    /// <param name="acceptsBad">Whether it executes the command "bad".</param>
    public TestLearner(ReplicaId self, bool isRepaired = false, bool acceptsBad = false)
    {
        var settings = Reference.Section(
            ConfigurationFactory.ParseString("snapshot { every-slots = 4, chunk-bytes = 64 }"));
        _options = LogOptions.Create(settings, new LogRoles("keeper", "proposer"));
        Context = new ReplicaContext
        {
            Self = self,
            Quorums = QuorumSystem.Majority([A, B, C]),
            Store = new MemoryJournalStore(),
            Random = new SeededRandom(1).Fork,
            Links = this,
            Journal = new Recorder(message => _writes.Enqueue((Persist)message)),
            Settings = settings,
            StateMachine = () => new Words(acceptsBad),
        };
        if (isRepaired)
        {
            Context = Context.WatchedBy(new MachineMonitor(new Words(acceptsBad), TimeSpan.Zero, 1, () => Now)
            {
                Role = new Recorder(message => Send(((ToPeer)message).To, ((ToPeer)message).Message)),
            });
        }

        Start();
    }

    public ReplicaContext Context { get; private set; }

    public LearnerComponents Parts { get; private set; } = null!;

    public TimeSpan Now { get; set; }

    public IActorRef Self => ActorRefs.Nobody;

    public ILoggingAdapter Log => NoLogger.Instance;

    /// <summary>The messages for other roles and for peers that the test has not taken yet.</summary>
    public List<(string To, object Message)> Outbox { get; } = [];

    public Dictionary<Type, TimeSpan> Timers { get; } = [];

    /// <summary>Slot 1 opens the session. Every other slot has one command.</summary>
    public static LogEntry Entry(long slot, string command = "word", ReplicaId? leader = null) =>
        new(slot, new Ballot(1, leader ?? A),
            BatchWriter.Block(1, 1, [(slot, slot == 1 ? [] : Encoding.UTF8.GetBytes(command))]));

    public void Learn(LogEntry entry, bool isAsked = false) =>
        Parts.Executor.OnLearn(new Learn(entry.Slot, entry.Ballot, entry.Batch, isAsked ? entry.Batch : null));

    public void LearnTo(long last)
    {
        for (var slot = Parts.Executed + 1; slot <= last; slot++)
        {
            Learn(Entry(slot));
        }
    }

    /// <summary>Removes the messages of this type from the outbox, and checks their recipient if given.</summary>
    public T[] Take<T>(object? to = null)
    {
        var taken = Outbox.FindAll(static sent => sent.Message is T);
        Outbox.RemoveAll(static sent => sent.Message is T);
        Assert.All(taken, sent => Assert.Equal(to?.ToString() ?? sent.To, sent.To));
        return [.. taken.Select(static sent => (T)sent.Message)];
    }

    /// <summary>Makes all writes durable, including those that follow from them.</summary>
    public void Sync()
    {
        while (_writes.TryDequeue(out var persist))
        {
            Context.Store.Commit(persist.Writes, Assert.Null);
            Parts.Installer.OnPersisted(persist.Token);
        }
    }

    /// <summary>Exchanges snapshot requests and chunks with the peer until none is left. Nothing is synced.</summary>
    public void DownloadFrom(TestLearner peer, Func<SnapshotChunk, SnapshotChunk>? change = null)
    {
        do
        {
            Array.ForEach(peer.Take<SnapshotChunk>(), chunk => Parts.Installer.OnChunk(change?.Invoke(chunk) ?? chunk));
            Array.ForEach(Take<SnapshotRequest>(peer.Context.Self), peer.Parts.Snapshots.Store.Answer);
        }
        while (peer.Outbox.Exists(static sent => sent.Message is SnapshotChunk));
    }

    /// <summary>Starts new components, from the journal or from those of the previous epoch.</summary>
    public void Restart(bool isNextEpoch)
    {
        if (isNextEpoch)
        {
            Parts.Snapshots.EndEpoch();
            Context.KeepForNextEpoch(_options.Roles.Learner, Parts, hasStateMachine: true);
        }

        Parts.Dispose();
        Context = Context.WithRetainedState(Context.WithOwnRoles());
        Outbox.Clear();
        Start();
    }

    public void Dispose() => Parts.Dispose();

    public void Tell(string? role, object message) => Outbox.Add((role!, message));

    public void Send(ReplicaId to, IWireMessage message) => Outbox.Add((to.ToString(), message));

    public void Broadcast(IWireMessage message) => Assert.Fail("A learner does not broadcast.");

    public void StartTimer(object message, TimeSpan delay) => Timers[message.GetType()] = delay;

    public void CancelTimer(Type message) => Timers.Remove(message);

    public bool IsTimerActive(Type message) => Timers.ContainsKey(message);

    private void Start()
    {
        Parts = new LearnerComponents(Context, _options, this);
        Parts.Open();
        Parts.Fetcher.Start();
        Parts.Repair.Start(null);
    }

    private sealed class Recorder(Action<object> record) : MinimalActorRef
    {
        public override ActorPath Path => ActorRefs.Nobody.Path;

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender) => record(message);
    }

    /// <summary>Concatenates its commands. The command "read" returns the result.</summary>
    private sealed class Words(bool acceptsBad) : IStateMachine
    {
        private byte[] _text = [];

        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            if (command.SequenceEqual("bad"u8) && !acceptsBad)
            {
                throw new InvalidCommandException("unknown command");
            }

            _text = IsReadOnly(command) ? _text : [.. _text, .. command];
            result.Write(_text);
        }

        public bool IsReadOnly(ReadOnlySpan<byte> command) => command.SequenceEqual("read"u8);

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

        public void WriteSnapshot(IBufferWriter<byte> snapshot) => snapshot.Write(_text);

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => _text = snapshot.ToArray();
    }
}
