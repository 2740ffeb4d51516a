using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

/// <summary>The components of replica <see cref="A"/>, without an actor system. The test plays its peers.</summary>
public abstract class EpochComponentSpec
{
    internal const ulong ClusterId = 7;

    internal static readonly ReplicaId A = new(1, 1), B = new(1, 2), C = new(1, 3), D = new(1, 4);

    /// <summary>The heartbeat interval is 0.5 s, as in the default options.</summary>
    internal static readonly EpochOptions WithInSyncSet = new()
    {
        LeavesOutAfter = TimeSpan.FromSeconds(2),
        LeaseDuration = TimeSpan.FromSeconds(1),
        LeaseTerm = TimeSpan.FromSeconds(0.75),
    };

    internal FakeEpochHost Host { get; } = new();

    internal EpochComponents Parts { get; private set; } = null!;

    internal Epoch Current => Parts.State.Current;

    internal static ulong JournalOf(ReplicaId replica) => replica.Packed;

    internal static Epoch EpochOf(long number, ImmutableArray<ReplicaId> voters) => new(number, voters)
    {
        Identity = new(ClusterId, 1, voters.Select(voter => KeyValuePair.Create(voter, JournalOf(voter)))),
    };

    /// <summary>Starts in that epoch, by default in the first epoch of A, B and C.</summary>
    internal void Start(EpochOptions? options = null, Epoch? epoch = null) =>
        Start(options, epoch ?? EpochOf(1, [A, B, C]), firstStart: null, JournalOf(A));

    /// <summary>Starts with a journal that holds no epoch, and with A, B and C in the configuration.</summary>
    /// <param name="journal">The ID of the journal; 0 if it has none yet.</param>
    internal void StartNew(EpochOptions? options = null, ulong journal = 99) =>
        Start(options, new Epoch(1, [A, B, C]), new FirstStart(BootstrapRole.Proposer, Asks: true), journal);

    /// <summary>A peer proves that it is alive and synced in the current epoch.</summary>
    internal void Hear(ReplicaId peer, params ReplicaId[] missed) =>
        Hear(new EpochHeartbeat(peer, Current.Number, IsSynced: true) { Missed = [.. missed] }, ClusterId, JournalOf(peer));

    /// <summary>A peer reports an empty journal.</summary>
    internal void HearNew(ReplicaId peer) => Hear(new EpochHeartbeat(peer, 0, IsSynced: false), 0, JournalOf(peer) + 100);

    /// <summary>The replica learns an epoch, and the journal stores it.</summary>
    internal void Enter(Epoch epoch)
    {
        Parts.Learner.Learn(B, epoch);
        Assert.True(Parts.Activator.TryActivate(epoch));
    }

    internal string LastDenial() => Assert.IsType<VoteDenied>(Host.ToReplica[^1]).Reason;

    private void Hear(EpochHeartbeat heartbeat, ulong cluster, ulong journal)
    {
        Parts.Peers.Note(heartbeat.From, heartbeat.Number, heartbeat.IsSynced, Host.Now);
        Parts.Liveness.OnHeartbeat(heartbeat);
        Parts.Liveness.NoteAlive(heartbeat.From, Host.Now);
        Parts.Journals.Note(new EpochIdentity(heartbeat.From, cluster, journal)
        {
            Number = heartbeat.Number,
            Voters = heartbeat.Number > 0 ? Current.Voters.Length : 0,
        });
    }

    private void Start(EpochOptions? options, Epoch epoch, FirstStart? firstStart, ulong journal)
    {
        var store = new MemoryJournalStore();
        store.Commit([EpochJournal.Named(journal)], static fault => Assert.Null(fault));
        var context = new ReplicaContext
        {
            Self = A,
            Epoch = epoch,
            FirstStart = firstStart,
            Configured = epoch.Voters,
            Quorums = epoch.Majority(),
            Store = store,
            Random = new SeededRandom(1).Fork,
            Links = null!,
            Journal = ActorRefs.Nobody,
            Settings = Config.Empty,
            StateMachine = null!,
        };
        Parts = new EpochComponents(Host, context, options ?? new(), static voters => QuorumSystem.Majority(voters));
        Parts.Liveness.Start();
        Parts.Bootstrap.Start();
        Parts.Journal.Start();
    }
}
