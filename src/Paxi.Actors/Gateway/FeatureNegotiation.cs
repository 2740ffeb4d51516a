using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

// During a rolling upgrade, a replica must not get a command that its release cannot execute. So gateways negotiate
// whether the commands of a FeatureLevel may enter the log. Nothing is sent until one of them is needed, and never for
// a level that the cluster was bootstrapped with (BootstrapFeatures.cs).
//
//   Gateway that is asked                 Voter
//     | LevelAgreementNote, asks -------> |
//     | <------------- LevelAgreementNote |
//     | all agree: LevelAgreementNote --> |
//
// An agreement of all voters is permanent. So a replica that learns of it writes it to its journal and reports it on
// request, and no voter is needed for it after that. It counts only in an epoch with a cluster ID, because
// nothing else shows that a note comes from this cluster.
//
// In a cluster that has had its ID since epoch 1, every replica that has ever taken part can execute revisions, so a
// silent voter will execute these commands like any other. There, asking only lets a voter object: the agreement counts
// as given by all when a majority agrees and no other voter objects in time.
//
// The levels above revisions need every voter. A replica of a lower level that joins or returns afterwards
// takes no part, because the links add the agreed level to the fingerprint of their envelopes. Until all have agreed,
// a voter may be rolled back, so its agreement to such a level counts only briefly, and only while the gateway asks.

/// <summary>Whether a replica agrees to the commands of a <see cref="FeatureLevel"/>.</summary>
internal enum LevelAgreement : byte
{
    /// <summary>The replica objects, for example because it has <c>store.revisions = off</c>.</summary>
    Withheld,

    /// <summary>The replica can execute the commands.</summary>
    Given,

    /// <summary>All required voters of some epoch have agreed.</summary>
    GivenByAll,
}

/// <param name="Asks">Whether the sender wants a note in reply.</param>
internal record LevelAgreementNote(ReplicaId From, LevelAgreement LevelAgreement, bool Asks)
    : IWireMessage, IAdmissionMessage
{
    private const byte Tag = 7;
    private const byte LevelTag = 31;

    public FeatureLevel Level => this is LevelNote note ? note.Higher : FeatureLevel.Revisions;

    public static LevelAgreementNote Of(FeatureLevel level, ReplicaId from, LevelAgreement agreement, bool asks) =>
        level == FeatureLevel.Revisions
            ? new LevelAgreementNote(from, agreement, asks) : new LevelNote(from, agreement, asks, level);

    public static void Register(WireRegistry registry)
    {
        registry.Register<LevelAgreementNote>(
            Tag, KernelRoles.Gateway, Write, static (ref WireReader reader, ReplicaId from) =>
            new LevelAgreementNote(from, ReadAgreement(ref reader), reader.Bool()));
        registry.Register<LevelNote>(
            LevelTag, KernelRoles.Gateway, Write, static (ref WireReader reader, ReplicaId from) =>
            new LevelNote(from, ReadAgreement(ref reader), reader.Bool(), (FeatureLevel)reader.Byte()));
    }

    private static LevelAgreement ReadAgreement(ref WireReader reader) =>
        (LevelAgreement)reader.Byte((byte)LevelAgreement.GivenByAll);

    private static void Write(LevelAgreementNote note, WireWriter writer)
    {
        writer.Byte((byte)note.LevelAgreement);
        writer.Bool(note.Asks);
        if (note is LevelNote)
        {
            writer.Byte((byte)note.Level);
        }
    }
}

/// <summary>The note for a level above revisions. It has its own tag.</summary>
internal sealed record LevelNote(ReplicaId From, LevelAgreement LevelAgreement, bool Asks, FeatureLevel Higher)
    : LevelAgreementNote(From, LevelAgreement, Asks);

/// <summary>One gateway's part in the negotiation of feature levels among the voters.</summary>
/// <param name="gateway">Gets <see cref="Persisted"/>.</param>
/// <param name="agrees">Whether this replica agrees.</param>
internal sealed class FeatureNegotiation(ReplicaContext context, IActorRef gateway, bool agrees, ITimeProvider time)
{
    private const byte KernelTable = 0;

    /// <summary>
    /// The silent voters get this many intervals between two calls of <see cref="Ask"/> to object after a majority has
    /// agreed. That ends before a waiting command is refused.
    /// </summary>
    private const int RoundsToObject = 2;

    private static readonly TimeSpan AgreementLifetime = TimeSpan.FromSeconds(2);
    private static readonly byte[] Key = "store-consent"u8.ToArray();

    private readonly ImmutableArray<ReplicaId> _peers = context.Epoch.Members.Remove(context.Self);

    /// <summary>The last note of each peer. The entry of this replica records when it last asked.</summary>
    private readonly Dictionary<(FeatureLevel, ReplicaId), (LevelAgreement LevelAgreement, TimeSpan At)> _heard = [];

    /// <summary>The agreed level that is stored in the journal; null until it has been read.</summary>
    private FeatureLevel? _storedLevel;
    private int _roundsWithMajority;

    private FeatureLevel StoredLevel => _storedLevel ??= ReportToLinks(InJournal(context));

    /// <summary>Whether a majority of the voters agrees to revisions, and none is known to object.</summary>
    private bool HasMajority
    {
        get
        {
            var (members, level) = (context.Epoch.Members, FeatureLevel.Revisions);
            var agreeing = members.Count(id => id == context.Self || AgreementOf(level, id) == LevelAgreement.Given);
            return agrees && _peers.All(peer => AgreementOf(level, peer) != LevelAgreement.Withheld)
                && 2 * agreeing > members.Length;
        }
    }

    /// <summary>Reads the agreed level from the journal.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static FeatureLevel InJournal(ReplicaContext context) => context.Store.ReadDurable(KernelTable, Key).Take(1)
        .Where(static row => row.Key.AsSpan().SequenceEqual(Key))
        .Select(static row => row.Value is [var level] ? (FeatureLevel)level : FeatureLevel.Revisions)
        .FirstOrDefault();

    /// <summary>Whether all required voters have agreed to the level.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public bool IsGiven(FeatureLevel level) => context.StoreMonitor?.Level >= level || StoredLevel >= level;

    /// <summary>One line that explains why the level is not agreed yet.</summary>
    public string Obstacle(FeatureLevel level)
    {
        var against = agrees
            ? _peers.Where(peer => AgreementOf(level, peer) == LevelAgreement.Withheld).ToArray()
            : [context.Self];
        var silent = _peers.Where(peer => AgreementOf(level, peer) is null).Take(3).ToArray();
        var silence = silent.Length > 1
            ? $"replicas {string.Join(", ", silent[..^1])} and {silent[^1]} have not answered"
            : $"replica {silent.FirstOrDefault()} has not answered";
        if (IsMajorityEnough(level) && against.Length == 0)
        {
            return HasMajority ? "the first use of this command waits a moment for the other voters; retry"
                : "the first use of this command needs a majority of the voters, and "
                    + $"{silence}: down or out of reach";
        }

        const string NeedsAll = "the first use of this command needs every voter";
        if (against.Length > 0)
        {
            return $"{NeedsAll}, and replica {against[0]} has paxi.store.revisions = off";
        }

        return silent.Length > 0
            ? $"{NeedsAll}, and {silence}: down, out of reach, or not upgraded"
            : $"{NeedsAll}, and they have not yet agreed on a cluster ID, which follows their upgrade; retry";
    }

    /// <summary>Asks the voters whose agreement is missing or can expire.</summary>
    public void Ask(FeatureLevel level)
    {
        if (level == FeatureLevel.Revisions)
        {
            _roundsWithMajority = IsMajorityEnough(level) && HasMajority ? _roundsWithMajority + 1 : 0;
        }

        _heard[(level, context.Self)] = (LevelAgreement.Given, time.MonotonicClock);
        KeepIfAllAgree(level);
        foreach (var peer in IsGiven(level) ? [] : _peers)
        {
            if (AgreementExpires(level) || AgreementOf(level, peer) != LevelAgreement.Given)
            {
                context.Links.Send(peer, CreateNote(level, asks: true));
            }
        }
    }

    /// <summary>Keeps late answers from enabling a level above revisions.</summary>
    public void StopAsking(FeatureLevel level) => _heard.Remove((level, context.Self));

    public void Take(LevelAgreementNote note)
    {
        if (note.Level > FeatureLevel.Supported)
        {
            // Silence withholds the agreement.
            return;
        }

        // Between epochs of different numbers, nothing else distinguishes a gateway of another cluster from one of this
        // cluster.
        if (note.LevelAgreement == LevelAgreement.GivenByAll && context.Epoch.Identity is not null)
        {
            Keep(note.Level);
        }
        else if (_peers.Contains(note.From))
        {
            _heard[(note.Level, note.From)] = (note.LevelAgreement, time.MonotonicClock);
            KeepIfAllAgree(note.Level);
        }

        if (note.Asks)
        {
            context.Links.Send(note.From, CreateNote(note.Level, asks: false));
        }
    }

    private static bool AgreementExpires(FeatureLevel level) => level > FeatureLevel.Revisions;

    private bool IsMajorityEnough(FeatureLevel level) =>
        level == FeatureLevel.Revisions && context.Epoch.Identity is { Since: 1 };

    private LevelAgreement? AgreementOf(FeatureLevel level, ReplicaId peer) =>
        _heard.TryGetValue((level, peer), out var note)
        && (!AgreementExpires(level) || time.MonotonicClock < note.At + AgreementLifetime)
            ? note.LevelAgreement
            : null;

    private LevelAgreementNote CreateNote(FeatureLevel level, bool asks)
    {
        var own = agrees ? LevelAgreement.Given : LevelAgreement.Withheld;
        return LevelAgreementNote.Of(level, context.Self, IsGiven(level) ? LevelAgreement.GivenByAll : own, asks);
    }

    private void KeepIfAllAgree(FeatureLevel level)
    {
        if (AgreementExpires(level) && AgreementOf(level, context.Self) is null)
        {
            return;
        }

        var isEnough = _peers.All(peer => AgreementOf(level, peer) == LevelAgreement.Given)
            || (IsMajorityEnough(level) && _roundsWithMajority >= RoundsToObject);
        if (!IsGiven(level) && agrees && context.Epoch.Identity is not null && isEnough)
        {
            Keep(level);
            foreach (var peer in _peers)
            {
                context.Links.Send(peer, CreateNote(level, asks: false));
            }
        }
    }

    /// <summary>
    /// Stores an agreed level. It does not wait for the disk, because a replica that loses the row learns it again.
    /// </summary>
    public void Keep(FeatureLevel level)
    {
        if (StoredLevel < level)
        {
            _storedLevel = ReportToLinks(level);
            context.Journal.Tell(
                new Persist([JournalWrite.Put(KernelTable, Key, new[] { (byte)level })], Key), gateway);
        }
    }

    /// <summary>Reports the level to the links, which must know it before its first command is admitted.</summary>
    private FeatureLevel ReportToLinks(FeatureLevel level)
    {
        context.StoreMonitor?.RaiseLevel(level);
        return level;
    }
}
