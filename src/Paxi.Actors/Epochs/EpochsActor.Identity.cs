using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Epochs;

/// <summary>Which deployment this is and who votes with which journal: told with each beat, compared at each contact, kept up to date in the epochs.</summary>
public sealed partial class EpochsActor
{
    /// <summary>An identity counts for so many beats: at rest one is sent every <see cref="BeatsAtRest"/>.</summary>
    private const int IdentityBeats = 5 * BeatsAtRest / 2;

    private readonly SortedDictionary<ReplicaId, (EpochIdentity Identity, TimeSpan At, bool Acts)> _identities = [];
    private ulong _journal;
    private long _created;
    private bool _holdsEpoch;

    /// <summary>The id of the journal is on disk before anybody hears it, or a voter could be known by one that a crash has taken.</summary>
    private bool _isNamed;

    private void NameJournal()
    {
        _journal = EpochJournal.FindId(_context.Store);
        _created = EpochJournal.FindCreated(_context.Store);
        _isNamed = _journal != 0;
        if (!_isNamed)
        {
            _journal = DrawId();

            // A journal of release 0.1.0 gets its id now, but is older.
            _created = IsNew ? Math.Max(0, Context.System.Scheduler.Now.ToUnixTimeSeconds()) : 0;
            JournalWrite[] writes = [EpochJournal.Named(_journal), EpochJournal.Created(_created)];
            _context.Journal.Tell(new Persist(writes, JournalNamed.Instance), Self);
        }
    }

    private void OnNamed()
    {
        _isNamed = true;
        _context.JournalIdentified?.Invoke(_journal);
        Beat();
        GoOn();
    }

    /// <summary>Never 0, which stands for none.</summary>
    private ulong DrawId() => (ulong)_random.NextInt64(1, long.MaxValue);

    /// <summary>
    /// An epoch of the cluster whose log this journal holds; null for an empty journal. A journal that was replaced has
    /// no vote, but still has that log.
    /// </summary>
    private Epoch? Held => !_holdsEpoch ? null : _epoch.Identity is null ? _past ?? _epoch : _epoch;

    private EpochIdentity Identity() => new(_self, Held?.Identity?.Id ?? 0, _journal)
    {
        Number = Number,
        Voters = !IsNew && _epoch.Members.Contains(_self) ? _epoch.Voters.Length : 0,
    };

    private void OnIdentity(EpochIdentity identity)
    {
        var isFirst = !_identities.ContainsKey(identity.From);
        // The beat before it, in the same envelope, has told whether it acts with that journal.
        _identities[identity.From] = (identity, Now, _peers.NumberOf(identity.From) > 0);
        OnStranger(identity);
        if (isFirst && IsNew && _isNamed)
        {
            // It may have begun to listen after this one's last beat, and both wait for each other.
            SendBeat(identity.From, identifies: true);
        }

        GoOn();
    }

    /// <summary>Whether an epoch that somebody tells of follows those of this journal.</summary>
    private bool IsOurs(ReplicaId from, Epoch epoch)
    {
        var isOurs = Held is not { } held || epoch.CanFollow(held);
        if (!IsNew && epoch.Identity is { } other && (_epoch.Identity is not null || !isOurs))
        {
            Compare(AsTold(from, epoch, other));
        }

        return isOurs;
    }

    /// <summary>Who sends its newest epoch has said as much of itself.</summary>
    private static EpochIdentity AsTold(ReplicaId from, Epoch epoch, DeploymentIdentity identity) =>
        new(from, identity.Id, identity.JournalOf(from))
        {
            Number = epoch.Number,
            Voters = epoch.Members.Contains(from) ? epoch.Voters.Length : 0,
        };

    /// <summary>The next epoch with the same voters, if something has become known that belongs into it; null when not.</summary>
    private Epoch? Renewed()
    {
        if (IsNew || _epoch.IsJoint || !_isNamed || !_epoch.Voters.Contains(_self) || !_epoch.Seats(_self, _journal))
        {
            return null;
        }

        if (_epoch.Identity is { } identity)
        {
            var seated = Seated(_epoch.Voters, identity);
            return seated.Journals.Count > identity.Journals.Count ? _epoch.ToIdentified(seated) : null;
        }

        // Older than the ids: as soon as every voter has shown one with which it acts. An empty one may stand for one that is lost.
        return _epoch.Voters.All(voter => voter == _self || (JournalOf(voter) != 0 && _identities[voter].Acts))
            ? _epoch.ToIdentified(Seated(_epoch.Voters, new DeploymentIdentity(DrawId(), _epoch.Number + 1, [])))
            : null;
    }

    /// <summary>The journals of those members that have none there yet, as far as they have told.</summary>
    private DeploymentIdentity Seated(IEnumerable<ReplicaId> members, DeploymentIdentity identity)
    {
        foreach (var member in members)
        {
            if (identity.JournalOf(member) == 0 && JournalOf(member) is not 0 and var journal)
            {
                identity = identity.With(member, journal);
            }
        }

        return identity;
    }

    /// <summary>With which journal a replica runs, by what it said lately; 0 when it did not, or when that journal is of another deployment.</summary>
    private ulong JournalOf(ReplicaId replica) =>
        replica == _self ? _journal
        : _identities.TryGetValue(replica, out var heard) && Now - heard.At < IdentityBeats * _options.BeatInterval
            && !RivalClusters.IsForeign(heard.Identity, _epoch.Identity) ? heard.Identity.Journal : 0;

    private string ShowIdentity() => _epoch.Identity is { } identity && !IsNew ? identity.ToString() : "none";

    private sealed record JournalNamed : INoSerializationVerificationNeeded
    {
        public static readonly JournalNamed Instance = new();
    }
}
