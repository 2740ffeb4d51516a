using Akka.Event;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Epochs;

/// <content>
/// Two deployments that clients may take for one: a replica started with an old file founds another one beside those
/// that it had a vote with, or a file now lists replicas that each founded one. They take nothing from each other, but
/// both would serve. So a replica that hears of another deployment asks its peers, and
/// <see cref="RivalClusters"/> then decides whether it stops.
/// </content>
public sealed partial class EpochsActor
{
    /// <summary>The others are waited for this long: they may be away, and this one must serve then.</summary>
    private const int AskingBeats = 4;

    private readonly RivalClusters _rivals = new();
    private readonly HashSet<(ReplicaId Peer, ulong Deployment)> _namedStrangers = [];
    private readonly SortedSet<ReplicaId> _unheard = [];
    private TimeSpan? _askedSince;
    private bool _holdsBack;

    /// <summary>The cluster for which this replica has stopped, and what the operator was told of it.</summary>
    private (ulong Deployment, bool IsEarlier, bool HasSummary)? _yieldsTo;

    /// <summary>Whether the roles must not run now, whatever epoch is in force.</summary>
    private bool IsIdle => _holdsBack || _yieldsTo is not null;

    /// <summary>
    /// Those that the configuration lists and that have no vote, or no more: with an old file one of them may found
    /// another deployment, and it hears of this one by nothing else.
    /// </summary>
    private void TellConfigured()
    {
        if (!IsNew && _epoch.Voters.Contains(_self))
        {
            foreach (var other in _context.Configured.Except(_epoch.Members))
            {
                SendBeat(other, identifies: true);
            }
        }
    }

    /// <summary>A voter that never joined may come up with the real data, and this cluster must then stop.</summary>
    private void AskNeverJoined()
    {
        foreach (var voter in IsNew ? [] : RivalClusters.NeverJoined(_epoch).Where(voter => !_rivals.Contains(voter)))
        {
            SendBeat(voter, identifies: true, asks: true);
        }
    }

    private void AskAround()
    {
        if (_askedSince is null)
        {
            _askedSince = Now;
            _unheard.UnionWith(_context.Configured.Union(_epoch.Members).Where(other => other != _self));
            GoOnAsking(isDue: true);
        }
    }

    /// <param name="isDue">Whether to ask again those that have not answered.</param>
    private void GoOnAsking(bool isDue)
    {
        if (_askedSince is not { } since)
        {
            if (isDue && _yieldsTo is not null)
            {
                // Others of its own deployment may have come back.
                Weigh();
            }
        }
        else if (_unheard.Count == 0 || Now - since >= AskingBeats * _options.BeatInterval)
        {
            _askedSince = null;
            _unheard.Clear();
            Weigh();
        }
        else if (isDue)
        {
            foreach (var other in _unheard)
            {
                SendBeat(other, identifies: true, asks: true);
            }
        }
    }

    private void Weigh()
    {
        var present = _identities.Values.Count(IsAlly) + (_epoch.Members.Contains(_self) ? 1 : 0);
        var earlier = _rivals.FindEarlier(_epoch, Summary);
        if ((earlier ?? _rivals.FindLarger(_epoch, present)) is { } rival)
        {
            Yield(rival, isEarlier: earlier is not null);
            return;
        }

        foreach (var peer in _rivals.Peers.Where(peer => _namedStrangers.Add((peer.From, peer.Deployment))))
        {
            _log.Warning("{0}", Report(peer).PeerIsIgnored);
        }

        if (IsIdle)
        {
            (_holdsBack, _yieldsTo, _denied) = (false, null, "");
            StartRolesIn(_epoch);
        }
    }

    private bool IsAlly((EpochIdentity Identity, TimeSpan At, bool Acts) heard) =>
        heard.Identity.From != _self && heard.Identity.Voters > 0 && heard.Identity.Deployment == (_epoch.Identity?.Id ?? 0)
        && !_rivals.Contains(heard.Identity.From);

    private void Yield(EpochIdentity rival, bool isEarlier)
    {
        var known = (rival.Deployment, isEarlier, _rivals.SummaryOf(rival.From) is not null);
        if (_yieldsTo != known)
        {
            _yieldsTo = known;
            Deny(isEarlier ? Report(rival).BootstrappedWithoutPeer : Report(rival).PeerIsLarger);
        }
    }

    private JournalSummary Summary() =>
        new(_self, _created, (_context.Store as RocksDbJournalStore)?.DiskBytes() ?? 0);

    private RivalReport Report(EpochIdentity peer) =>
        new(Identity(), Summary(), peer, _rivals.SummaryOf(peer.From), Context.System.Scheduler.Now);

    /// <summary>Also of those from whom the links take nothing else: they may not know yet who this is.</summary>
    private void OnStranger(EpochIdentity identity)
    {
        // A question from another cluster is not its answer, which comes with the summary of its journal.
        if (!identity.Asks || !RivalClusters.IsForeign(identity, _epoch.Identity))
        {
            _unheard.Remove(identity.From);
        }

        var isKnown = _rivals.Contains(identity.From);
        if (!IsNew && _epoch.Identity is not null)
        {
            Compare(identity);
        }

        if (identity.Asks || (!isKnown && _rivals.Contains(identity.From)))
        {
            SendBeat(identity.From, identifies: true);
        }

        GoOnAsking(isDue: false);
    }

    private void Compare(EpochIdentity identity)
    {
        if (_rivals.Note(identity, _epoch.Identity))
        {
            AskAround();
        }
    }

    /// <summary>Its vote, or its deployment, is another one from now on.</summary>
    private void ForgetStrangers()
    {
        (_askedSince, _holdsBack, _yieldsTo) = (null, false, null);
        _rivals.Clear();
        _unheard.Clear();
    }
}
