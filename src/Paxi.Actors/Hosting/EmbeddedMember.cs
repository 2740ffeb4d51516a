using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Membership;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Client.Members;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Security;
using Paxi.Remoting.Transport.ActorPaths;

namespace Paxi.Actors.Hosting;

/// <summary>Observes the epochs of an embedded replica, to update its address book and request its vote.</summary>
internal sealed class EmbeddedMember : IReplicaObserver
{
    private readonly ActorSystem _system;
    private readonly PaxiSettings _settings;
    private readonly PaxiOptions _options;
    private readonly bool _joins;
    private readonly IJournalStore _store;
    private readonly AkkaTransport _transport;
    private readonly AddressBook _addresses;
    private readonly IActorRef _addressBookActor;
    private readonly ILoggingAdapter _log;
    private volatile ReplicaAdmin? _admin;
    private volatile Epoch? _epoch;
    private volatile string? _whyNotJoined;

    /// <summary>Starts the actor of the address book. The journal must be open.</summary>
    public EmbeddedMember(
        ActorSystem system, PaxiSettings settings, PaxiOptions options, StartPlan entry, IJournalStore store,
        EmbeddedActors actors, AkkaTransport transport, VoterFeed voters)
    {
        (_system, _settings, _options, _log) = (system, settings, options, Logging.GetLogger(system, this));
        (_store, _transport) = (store, transport);
        _joins = entry.Decision.AsksForVote;

        // A journal that the application opens has no known directory.
        var file = options.Store is null
            ? new ClusterInfoFile(settings, settings.Find(Self), line => _log.Warning("{0}", line))
            : null;
        _addresses = new AddressBook(
            settings, options.Protocol, Self, entry.Known ?? file?.ReadUnlessCopied(_joins), settings.Ids[0]);
        _addresses.ApplyTo(transport);
        voters.Update(_addresses.Current);
        _addressBookActor = actors.Start(
            AddressBookActor.Props(
                _addresses, OnBook, entry.Contacts, EpochJournal.ClusterIdIn(store), Administer, search: entry.Search),
            AddressBookActor.Name, "paxi-roster");
        AddressBookActor.Subscribe(system, _addressBookActor);
        if (_joins)
        {
            _whyNotJoined =
                $"if the voters have access rules, {Self} needs the permission replicate; the log shows a denial";
        }

        void OnBook(ClusterInfo book)
        {
            voters.Update(book);
            file?.WriteIfNeeded(book with { HasJoined = entry.Known is { InitialVoters: not [_] } });
        }
    }

    /// <summary>Why a joining replica has no vote yet; null once it votes, or if it is not joining.</summary>
    public string? WhyNotJoined => _whyNotJoined;

    /// <summary>The epoch of the replica's roles; null until they have started.</summary>
    public Epoch? CurrentEpoch => _epoch;

    public bool Watches => false;

    public bool NamesLogs => false;

    private ReplicaId Self => _options.Self;

    /// <summary>From now on, the <c>paxi</c> command can administer the replica.</summary>
    /// <param name="membership">Null without Akka.Cluster.</param>
    /// <param name="localClient">Starts a client that asks only this replica, for the first large backup.</param>
    public void ServeAdmin(
        ReplicaStart start, IActorRef replica, IActorRef? membership, Func<IPaxiClient> localClient) =>
        _admin = new ReplicaAdmin(start, replica, _settings.Find(Self).Remote)
        {
            Membership = membership,
            CurrentEpoch = () => _epoch,
            RangeSnapshots = new(() =>
                new RangeSnapshotCursors(new RangeSnapshotReader(_system, localClient(), () => start.Usage.Stores))),
        };

    public void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        var previous = _epoch;
        _epoch = epoch;
        _transport.SetOtherVoters(epoch.Members.Remove(Self));
        _addressBookActor.Tell(epoch, ActorRefs.NoSender);

        // A replica requests a vote only at startup. Otherwise an operator could not remove it while it runs.
        if (previous is null && _joins)
        {
            var (hasVote, isReplacement) = (Settled(epoch).Voters.Contains(Self), HasLostJournal());
            _whyNotJoined = hasVote ? null : $"{Self} has no vote yet";
            _ = Task.Run(() => UntilTerminatedAsync(ended => JoinAsync(hasVote, isReplacement, ended)));
        }
        else if (!epoch.Members.Contains(Self) && previous?.Members.Contains(Self) != false && _whyNotJoined is null)
        {
            _log.Warning(
                "Replica {0} has no vote in {1}. It asks for one only at a start with Joins. With seed nodes, "
                + "an empty data directory does the same.", Self, epoch);
        }
    }

    public void Promised(ReplicaId replica, string log, Ballot ballot) { }

    public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch) { }

    public void Led(ReplicaId replica, string log, Ballot ballot) { }

    public void Decided(ReplicaId replica, string log, long slot, Batch batch) { }

    public void Executed(ReplicaId replica, string log, long slot, Batch batch) { }

    public void Restored(ReplicaId replica, string log, long slot) { }

    /// <summary>A joint epoch may be rolled back, so a voter that it adds must keep asking.</summary>
    private static Epoch Settled(Epoch epoch) => epoch.IsJoint ? new Epoch(epoch.Number - 1, epoch.Before) : epoch;

    private void Administer(byte[] request, IActorRef sender) => ReplicaAdmin.Reply(_admin, request, sender);

    private bool HasLostJournal()
    {
        try
        {
            return EpochJournal.FindPast(_store) is not null;
        }
        catch (JournalException)
        {
            // The replica reads the same record, and reports the damage.
            return true;
        }
    }

    private async Task JoinAsync(bool hadVote, bool isReplacement, CancellationToken cancellation)
    {
        var request = new VoteRequest(_system, _settings, Self, () => _epoch!);
        if (hadVote && !await request.WasRemovedAsync(Voters, cancellation).ConfigureAwait(false))
        {
            return;
        }

        _whyNotJoined = $"{Self} has no vote yet: waiting for {string.Join(", ", Newcomers())} to catch up";
        _log.Info("Replica {0}", _whyNotJoined);
        foreach (var line in isReplacement ? [] : JoinWarnings.For(_options.Protocol, _settings, _epoch!, Newcomers()))
        {
            _log.Warning("Replica {0}", line);
        }

        await request.RunAsync(Newcomers, Voters, OnRefused, cancellation).ConfigureAwait(false);
        _whyNotJoined = null;
        _log.Info("Replica {0} votes: {1}", Self, _epoch);

        IEnumerable<Address> Voters() => _addresses.AddressesOf(_epoch!);

        // A zone of one tolerates no failure, so a new zone joins as a whole. Otherwise a replica does not wait for
        // others, because the settings may list replicas that were removed or are only planned.
        ReplicaId[] Newcomers()
        {
            var epoch = Settled(_epoch!);
            var joinsAlone = IdSettings.ReadJoinWith(_settings.Section).IsEmpty
                && epoch.Voters.Any(voter => voter.Zone == Self.Zone);
            return isReplacement || joinsAlone
                ? [Self]
                : [.. VoteRequest.NewcomersOf(_settings, Self, epoch).Union([Self])];
        }
    }

    private async Task UntilTerminatedAsync(Func<CancellationToken, Task> join)
    {
        using var ended = new CancellationTokenSource();
        var joining = join(ended.Token);
        await Task.WhenAny(joining, _system.WhenTerminated).ConfigureAwait(false);
        await ended.CancelAsync().ConfigureAwait(false);
        await joining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (joining.Exception?.InnerException is { } fault && _whyNotJoined is not null)
        {
            OnRefused($"{fault.Message}; restart it to ask again");
        }
    }

    private void OnRefused(string reason)
    {
        _whyNotJoined = $"{Self} has no vote yet: {reason}";
        _log.Warning("Replica {0}", _whyNotJoined);
    }
}
