using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

// Creating a cluster.
//
// A replica with an empty journal cannot know whether it is new or has lost its data, so it never proposes the first
// epoch by itself. It does so when it receives a BootstrapRequest, and all configured voters (the founders) have
// reported an empty journal. The request is not stored, so no later start can act on it.
//
// Paxos decides the first epoch like any other, except that both phases need every founder. Majorities would not be
// enough, because a founder that loses its disk forgets its vote, and then looks like one that has never voted. With
// all founders, a decided epoch has a vote on every disk. While one of those disks survives, any later attempt either
// finds that vote and completes the same epoch, or gets no promise because that founder is already in the cluster.
// So concurrent, interrupted and repeated requests create one cluster. BootstrapTests simulates these cases.
//
// A lone founder has nobody to ask. One lost disk makes it look new, although the members that have joined it may be a
// quorum that cannot reach it yet. So its request must also state that the cluster is new. Settings that list one
// replica and no seed nodes describe a cluster of that replica alone, and count as that statement.
//
// A founder may lose its disk during the creation, and be restarted to join. Its operator cannot know whether the
// cluster exists, and the others cannot continue without it. So a founder that is to join, and knows of no cluster,
// votes like the others, although it never proposes. The links accept only peers with the same list of voters, so a
// decision shows that no voter on its own list was in a cluster. It votes with its new journal. If the epoch lists its
// old one, it gets no vote in that epoch, and is replaced like any voter that has lost its journal.
//
// A restore creates a cluster in the same way, with a first epoch that names its keys (StagedState.cs).

/// <summary>Decides when a replica whose journal has no epoch may propose the first one, or vote for it.</summary>
internal sealed class ClusterBootstrap(
    IEpochHost host, IEpochState state, EpochOptions options, LocalJournal journal, EpochPeers peers,
    MemberJournals journals, EpochHeartbeats heartbeats, RoleControl roles, StagedState staged,
    InitialStateLimits limits, InitialStateFetch fetch)
{
    /// <summary>Replicas that start together, or beside a running cluster, need no warning for this long.</summary>
    private const int QuietIntervals = 10;

    private TimeSpan _startedAt;

    /// <summary>Whether a request has found all founders. The proposal is then repeated until it ends.</summary>
    private bool _isRequested;

    /// <summary>The state that the last such request has asked for; null for an empty cluster.</summary>
    private InitialState? _requestedState;

    /// <summary>Whether this replica is a founder that knows of no cluster.</summary>
    public bool MayVote => Role != BootstrapRole.None && state.Past is null && journal.IsDurable;

    private bool MayPropose => MayVote && Role == BootstrapRole.Proposer;

    /// <summary>A replica that needs no request needs no statement either.</summary>
    private bool IsLoneFounder =>
        options is { HasSeedNodes: true, HowToBootstrap: not null } && state.Current.Voters.Length == 1;

    private BootstrapRole Role => state.FirstStart?.Role ?? BootstrapRole.None;

    private int CommonLevel => state.Current.Voters.Min(voter => journals.LevelOf(voter, _startedAt) ?? 0);

    private IEnumerable<ReplicaId> Missing => state.Current.Voters.Where(
        voter => voter != state.Self && (journals.JournalOf(voter) == 0 || peers.NumberOf(voter) != 0));

    /// <summary>Why an empty replica does not serve, and what the operator can do.</summary>
    public static string Advice(ReplicaId self, string howToBootstrap) =>
        $"{self} {ReasonMarkers.AwaitsCluster}. If it had data, check that its volume is mounted. "
        + $"To create a new cluster, start all initial voters, and {howToBootstrap} once";

    public void Start() => _startedAt = host.Now;

    /// <summary>Answers at once: the peer may have missed the last heartbeat, and both wait for each other.</summary>
    public void OnFirstContact(ReplicaId peer)
    {
        if (state.IsNew && journal.IsDurable)
        {
            heartbeats.Send(peer, withIdentity: true);
        }
    }

    /// <summary>Call <see cref="EpochPlanner.Advance"/> afterwards, which begins the proposal.</summary>
    public BootstrapAnswer OnRequest(BootstrapRequest request)
    {
        if (FindObstacle(request.ConfirmsSingleVoter) is { } obstacle)
        {
            return obstacle;
        }

        // After a vote, only the epoch of that vote can be decided, whatever this request asks for.
        var initial = staged.Vote is { } vote ? vote.InitialState : request.State;
        if (request.Restores && staged.Vote is null && !staged.Has(initial))
        {
            return AskForPart(initial);
        }

        if (Missing.Any())
        {
            var hasVotedForKeys = staged.Vote?.InitialState is not null;
            return new(hasVotedForKeys ? BootstrapState.Pending : BootstrapState.Waiting, ExplainMissing());
        }

        if (initial?.Level > CommonLevel)
        {
            return new(BootstrapState.Refused, "an initial voter runs an older release, which cannot begin with the "
                + "keys of a file; upgrade it, or run `paxi bootstrap` first");
        }

        (_isRequested, _requestedState) = (true, initial);
        return new(BootstrapState.Proposed, $"not all of {string.Join(", ", state.Current.Voters)} have voted for the "
            + "new cluster; each must keep running, and none may know of another cluster"
            + (initial is null ? "" : ". A replica that lacks the quota, memory or disk space for the keys logs that; "
                + "raise its limit and restart it. To give up the restore, stop all initial voters and empty their "
                + "data directories"));
    }

    /// <param name="reply">Is called once. If the part is stored, that happens when it is durable.</param>
    public void OnUpload(UploadPart part, Action<BootstrapAnswer> reply)
    {
        // Only the request that follows the upload needs the operator's confirmation.
        if (FindObstacle(confirmsSingleVoter: true) is { } obstacle)
        {
            reply(obstacle);
            return;
        }

        if (part.Number == 0 && limits.FindRefusal(part.State) is { } refusal)
        {
            reply(new(BootstrapState.Refused, refusal));
            return;
        }

        if (fetch.IsActive)
        {
            reply(AskForPart(part.State));
            return;
        }

        var outcome = staged.Add(part.State, part.Number, part.Bytes, OnDurable);
        if (outcome == PartOutcome.Damaged)
        {
            reply(new(BootstrapState.Refused, $"the keys that {state.Self} has received do not match their checksum"));
        }
        else if (outcome == PartOutcome.Unexpected)
        {
            reply(RefuseReplaced(part.State)
                ?? new(BootstrapState.Waiting, $"{state.Self} has restarted, or takes part in another restore"));
        }

        void OnDurable() => reply(RefuseReplaced(part.State) ?? AskForPart(part.State));
    }

    /// <summary>
    /// The later of two uploads continues, because the command of the earlier one may have been killed. If the earlier
    /// one started again, each would keep replacing the other.
    /// </summary>
    /// <returns>Null unless another upload has replaced this state.</returns>
    private BootstrapAnswer? RefuseReplaced(InitialState uploaded)
    {
        // The command's next request completes the cluster of a vote or a copy, and reports its source.
        if (staged.Vote is not null || fetch.IsActive || !staged.HasOtherThan(uploaded))
        {
            return null;
        }

        return new(BootstrapState.Refused, $"another restore has begun to upload its keys to {state.Self}, and "
            + "continues instead of this one; check its result, and run only one restore at a time");
    }

    private BootstrapAnswer AskForPart(InitialState? wanted)
    {
        if (options.InitialLayout is null)
        {
            return new(BootstrapState.Refused, $"{state.Self} does not run the key-value store with a protocol that "
                + "can begin with the keys of a file");
        }

        // The vote that follows the copy can create the cluster without a further request.
        if (fetch.IsActive)
        {
            return new(BootstrapState.Pending, $"{state.Self} is copying the keys of an earlier restore");
        }

        return staged.Has(wanted)
            ? new(BootstrapState.Waiting, $"{state.Self} has stored the keys")
            : new(BootstrapState.NeedsPart, $"{state.Self} lacks the keys") { NextPart = staged.NextPartOf(wanted) };
    }

    /// <returns>Null if this replica may propose the first epoch.</returns>
    private BootstrapAnswer? FindObstacle(bool confirmsSingleVoter)
    {
        if (!state.IsNew)
        {
            // The caller may stop the replicas as soon as it has the answer.
            return state.Durable is { } stored
                ? BootstrapAnswer.Exists(stored.Identity?.Id ?? 0, stored) with { Source = staged.Decided?.Source }
                : new(BootstrapState.Pending, $"{state.Self} is storing the first epoch");
        }

        if ((state.Past ?? state.Held) is { } known)
        {
            return BootstrapAnswer.Exists(known.Identity?.Id ?? 0, known) with { IsOutside = true };
        }

        if (Role != BootstrapRole.Proposer)
        {
            return new(BootstrapState.Waiting, $"{state.Self} was started to join a cluster, so it creates none. "
                + "For a new cluster, ask an initial voter that was not started to join");
        }

        if (IsLoneFounder && !confirmsSingleVoter)
        {
            return new(BootstrapState.Unconfirmed, $"{state.Self} is the only initial voter, so it cannot know whether "
                + "it had a cluster whose other members still run. If it had one, check its volume, or wait until a "
                + "member calls it. If the cluster is new, run `paxi bootstrap --single-voter` or call "
                + "PaxiExtension.BootstrapSingleVoterAsync once");
        }

        return journal.IsDurable ? null : new(BootstrapState.Waiting, $"{state.Self} is creating its journal");
    }

    /// <summary>Checks whether to propose the first epoch. Otherwise it reports why the replica waits.</summary>
    /// <returns>The voter that should propose first; null if none should.</returns>
    public ReplicaId? Check()
    {
        if (!MayPropose)
        {
            return null;
        }

        var isAutomatic = options.HowToBootstrap is null;
        if (Missing.Any())
        {
            // The caller repeats its request if it still waits.
            _isRequested = false;
        }
        else if (_isRequested || isAutomatic)
        {
            return _isRequested ? state.Self : state.Current.Voters[0];
        }

        if (host.Now - _startedAt >= QuietIntervals * options.HeartbeatInterval)
        {
            roles.Deny(isAutomatic
                ? $"{state.Self} is starting for the first time, and {ExplainMissing()}"
                : Advice(state.Self, options.HowToBootstrap!));
        }

        return null;
    }

    /// <summary>The first epoch; null if a cluster exists or a founder is missing.</summary>
    public Epoch? FirstEpoch()
    {
        if (!MayPropose || Missing.Any())
        {
            return null;
        }

        // An upload may have replaced the requested state, or a founder may have restarted with an older release.
        var initial = _requestedState;
        if (initial is not null && (!staged.Has(initial) || initial.Level > CommonLevel))
        {
            return null;
        }

        var voters = state.Current.Voters;
        return new Epoch(1, voters)
        {
            Identity = journals.NewCluster(since: 1, voters),
            Placement = state.Current.Placement,
            Level = options.SupportedLevel == 0 ? 0 : Math.Max(CommonLevel, Epoch.LowestLevel),
            InitialState = initial,
            Generation = KeyGeneration.First with
            {
                RevisionFloor = initial?.RevisionFloor ?? 0,
                FenceFloor = initial?.FenceFloor ?? 0,
            },
        };
    }

    private string ExplainMissing() =>
        $"a new cluster needs all of {string.Join(", ", state.Current.Voters)}, running and empty, "
        + $"but {state.Self} has no such report from {string.Join(", ", Missing)}";
}
