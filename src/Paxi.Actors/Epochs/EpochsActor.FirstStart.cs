using Akka.Actor;
using Akka.Event;

namespace Paxi.Actors.Epochs;

/// <summary>Before this replica takes part: it founds a deployment with others that are new, or is let into one that runs.</summary>
public sealed partial class EpochsActor
{
    /// <summary>So many beats those that are there wait for the others. Who comes later is let in by them, which costs an epoch.</summary>
    private const int FoundingBeats = 10;

    private FirstStart? _first;
    private Epoch? _past;
    private TimeSpan _newSince;
    private string _denied = "";

    /// <summary>When this replica heard one that acts in an epoch.</summary>
    private TimeSpan? _actingHeard;

    /// <summary>Whether this replica has no part in any epoch yet.</summary>
    private bool IsNew => _first is not null;

    /// <summary>The newest epoch in which this replica acts; 0 before the first.</summary>
    private long Number => IsNew ? 0 : _epoch.Number;

    /// <summary>What a replica that is new does when it hears something, and from time to time.</summary>
    private void GoOnAsNew(FirstStart first)
    {
        if (_past is { Identity: { } identity } past && _denied.Length > 0 && identity.JournalOf(_self) != 0)
        {
            // More of the others may have lost theirs, or may be back.
            DenyLost(past, identity);
        }

        if (!_isNamed || !first.Founds || _past is not null || !_epoch.Voters.Contains(_self))
        {
            return;
        }

        var fresh = FreshNewcomers();
        if (!_options.MayBootstrap)
        {
            if (!HearsActing && Now - _newSince >= FoundingPatience)
            {
                Deny($"{_self} has an empty journal and paxi.bootstrap = off, so it waits for an existing cluster. "
                    + "If it had data, check that its volume is mounted. "
                    + "For the first start of a new cluster, start the voters with --bootstrap on.");
            }
        }
        else if (IsTimeToFound(fresh))
        {
            // The first of them at once; the others only if it does not.
            StartProposing(fresh[0] == _self ? TimeSpan.Zero : (2 + (3 * _random.NextDouble())) * _options.BeatInterval);
        }
        else if (!HearsActing && Now - _newSince >= FoundingPatience)
        {
            Deny($"{_self} starts for the first time and waits for more of the other voters: {string.Join(", ", fresh)} of {string.Join(", ", _epoch.Voters)} {(fresh.Length == 1 ? "is" : "are")} there");
        }
    }

    private TimeSpan FoundingPatience => FoundingBeats * _options.BeatInterval;

    private bool HearsActing => Now - _actingHeard < FoundingPatience;

    /// <summary>Whether to propose or vote for a first epoch: all are there, or most, and whoever has a past had the time to say so to this replica itself.</summary>
    private bool IsTimeToFound(ReplicaId[] fresh) => !HearsActing
        && (fresh.Length == _epoch.Voters.Length || (2 * fresh.Length > _epoch.Voters.Length && Now - _newSince >= FoundingPatience));

    /// <summary>The configuration's voters that are as new as this one, in the order of their ids.</summary>
    private ReplicaId[] FreshNewcomers() =>
        [.. _epoch.Voters.Where(voter => voter == _self || (JournalOf(voter) != 0 && _peers.NumberOf(voter) == 0))];

    /// <summary>
    /// The first epoch, as this replica would have it; null when it may not found any more, or hears too few: only those that it lists can agree on the next one.
    /// </summary>
    private Epoch? Founding()
    {
        var fresh = FreshNewcomers();
        return _past is not null || 2 * fresh.Length <= _epoch.Voters.Length ? null
            : new Epoch(1, _epoch.Voters) { Identity = Seated(fresh, new DeploymentIdentity(DrawId(), 1, [])) };
    }

    /// <summary>Others may have agreed on it before, without this one: then it waits like everybody who comes late, and tells them.</summary>
    private void OnDecided(Epoch epoch)
    {
        if (IsNew && !epoch.Seats(_self, _journal))
        {
            Broadcast(new EpochNotice(_self, epoch));
            LearnAsNew(_self, epoch);
            return;
        }

        _tellsAll = true;
        Adopt(epoch);
    }

    /// <summary>An epoch that others act in: what this replica is there.</summary>
    private void LearnAsNew(ReplicaId from, Epoch epoch)
    {
        if (_past is not null && epoch.Number < _past.Number && epoch.Identity?.Id == _past.Identity?.Id)
        {
            return;
        }

        (_past, _proposal) = (epoch, null);
        Timers.Cancel(ProposeTimer);
        var isMember = epoch.Members.Contains(_self);

        // A journal in memory promises to forget. Where nobody can give a vote anew its replica goes on with the one it had, or it would be lost until all restart.
        var forgets = _context.Store.IsVolatile && (epoch.Identity is null || !_context.ChangesMembers);
        if (!isMember || forgets || (epoch.Identity is not null && epoch.Seats(_self, _journal)))
        {
            Adopt(epoch);
        }
        else if (epoch.Identity is null)
        {
            Deny($"{_self} has no journal, but a vote in {epoch}, and {from} runs a version that cannot tell whether it ever used it; "
                + $"remove {_self} from the members, then start it with --join");
        }
        else if (epoch.Identity.JournalOf(_self) != 0)
        {
            _asksForSeat |= _first!.Asks;

            // After a restart too it must found nothing beside those that have the data.
            Persist(EpochJournal.Past(epoch), this);
            DenyLost(epoch, epoch.Identity);
        }
    }

    private void Deny(string reason)
    {
        if (_denied != reason)
        {
            _denied = reason;
            _log.Warning("{0}", reason);
            Context.Parent.Tell(new VoteDenied(reason) { FormerCluster = _past?.Identity?.Id ?? 0 }, Self);
        }
    }
}
