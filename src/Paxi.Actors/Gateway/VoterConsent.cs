using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StoreGates;

// Between gateways: whether the commands of Store/ may go into the log. Nothing is sent until one of them is needed.
//
//   Gateway that is asked          Voter
//     | ConsentNote, asks -------> |     a version without the message passes it over, and so never agrees
//     | <------------- ConsentNote |
//     | all agree: ConsentNote --> |
//
// That all have agreed holds for ever. So whoever knows it writes it to its journal and tells who asks, and from then on no
// voter is needed for it. It counts only in an epoch with an identity: no replica of 0.1.0 can follow or join one.
//
// A cluster that has had its identity since epoch 1 was bootstrapped by release 0.2.0 or later. No replica of 0.1.0 has
// ever taken part in it or can, so a silent voter will execute these commands like any other. There, asking only lets
// a voter object: the consent counts as given by all when a majority agrees and no other voter objects in time.

/// <summary>What a replica says to the commands of <c>Store/</c>.</summary>
internal enum Consent : byte
{
    /// <summary>It has <c>store.revisions = off</c>.</summary>
    Withheld,

    /// <summary>It executes them.</summary>
    Given,

    /// <summary>All voters of some epoch have said so, or all that had to.</summary>
    GivenByAll,
}

/// <param name="Asks">Whether it wants a note back.</param>
internal sealed record ConsentNote(ReplicaId From, Consent Consent, bool Asks) : IWireMessage, IGateMessage
{
    private const byte Tag = 7;

    public static void Register(WireRegistry registry) => registry.Register<ConsentNote>(Tag, KernelRoles.Gateway,
        static (note, writer) =>
        {
            writer.Byte((byte)note.Consent);
            writer.Bool(note.Asks);
        },
        static (ref WireReader reader, ReplicaId from) =>
            new ConsentNote(from, (Consent)reader.Byte((byte)Consent.GivenByAll), reader.Bool()));
}

/// <summary>What one gateway knows of the consent of the voters.</summary>
/// <param name="gateway">Gets <see cref="Persisted"/>.</param>
/// <param name="agrees">Whether this replica does.</param>
internal sealed class VoterConsent(ReplicaContext context, IActorRef gateway, bool agrees)
{
    private const byte KernelTable = 0;

    /// <summary>
    /// The silent voters get this many intervals between two calls of <see cref="Ask"/> to object after a majority has
    /// agreed. That ends before a waiting command is refused.
    /// </summary>
    private const int RoundsToObject = 2;

    private static readonly byte[] Key = "store-consent"u8.ToArray();

    private readonly ImmutableArray<ReplicaId> _peers = context.Epoch.Members.Remove(context.Self);
    private readonly Dictionary<ReplicaId, Consent> _heard = [];

    /// <summary>Null until the journal was looked into.</summary>
    private bool? _isKept;
    private int _roundsWithMajority;

    /// <summary>By all voters that must give it.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public bool IsGiven => context.StoreWatch is { HasBegun: true } || IsKept;

    /// <summary>One line, while it is not <see cref="IsGiven"/>.</summary>
    public string Obstacle
    {
        get
        {
            var against = agrees ? _peers.Where(peer => _heard.GetValueOrDefault(peer, Consent.Given) == Consent.Withheld).ToArray()
                : [context.Self];
            var silent = _peers.Where(peer => !_heard.ContainsKey(peer)).ToArray();
            if (IsBootstrappedWithId && against.Length == 0)
            {
                return HasMajority ? "the first use of this command waits a moment for the other voters; retry"
                    : "the first use of this command needs a majority of the voters, and replica "
                        + $"{string.Join(" and ", silent.Take(3))} has not answered: down or out of reach";
            }

            return "the first use of this command needs every voter, and " + (
                against.Length > 0 ? $"replica {against[0]} has paxi.store.revisions = off"
                : silent.Length > 0
                    ? $"replica {string.Join(" and ", silent.Take(3))} has not answered: down, out of reach, or of an earlier Paxi"
                : "they have not yet agreed on the id of the deployment, which follows their upgrade; retry");
        }
    }

    private bool IsBootstrappedWithId => context.Epoch.Identity is { Since: 1 };

    /// <summary>Whether a majority of the voters agrees, and none is known to object.</summary>
    private bool HasMajority
    {
        get
        {
            var members = context.Epoch.Members;
            var agreeing = members.Count(id => id == context.Self || _heard.GetValueOrDefault(id) == Consent.Given);
            return agrees && !_heard.ContainsValue(Consent.Withheld) && 2 * agreeing > members.Length;
        }
    }

    private bool IsKept =>
        _isKept ??= context.Store.ReadDurable(KernelTable, Key).Take(1).Any(static row => row.Key.AsSpan().SequenceEqual(Key));

    /// <summary>Asks those who have not agreed.</summary>
    public void Ask()
    {
        _roundsWithMajority = IsBootstrappedWithId && HasMajority ? _roundsWithMajority + 1 : 0;
        Count();
        foreach (var peer in IsGiven ? [] : _peers)
        {
            if (_heard.GetValueOrDefault(peer) != Consent.Given)
            {
                context.Links.Send(peer, Note(asks: true));
            }
        }
    }

    public void Take(ConsentNote note)
    {
        // Between epochs of different numbers, nothing else tells a gateway of another deployment from one of this.
        if (note.Consent == Consent.GivenByAll && context.Epoch.Identity is not null)
        {
            Keep();
        }
        else if (_peers.Contains(note.From))
        {
            _heard[note.From] = note.Consent;
            Count();
        }

        if (note.Asks)
        {
            context.Links.Send(note.From, Note(asks: false));
        }
    }

    private ConsentNote Note(bool asks) =>
        new(context.Self, IsGiven ? Consent.GivenByAll : agrees ? Consent.Given : Consent.Withheld, asks);

    private void Count()
    {
        var isEnough = _peers.All(peer => _heard.GetValueOrDefault(peer) == Consent.Given)
            || _roundsWithMajority >= RoundsToObject;
        if (!IsGiven && agrees && context.Epoch.Identity is not null && isEnough)
        {
            Keep();
            foreach (var peer in _peers)
            {
                context.Links.Send(peer, Note(asks: false));
            }
        }
    }

    /// <summary>Nobody waits for the disk: who loses the row asks again.</summary>
    private void Keep()
    {
        if (!IsKept)
        {
            _isKept = true;
            context.Journal.Tell(new Persist([JournalWrite.Put(KernelTable, Key, new byte[] { 1 })], Key), gateway);
        }
    }
}
