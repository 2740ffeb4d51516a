using Paxi.Actors.Epochs.Peers;
using Paxi.Actors.Epochs.State;

namespace Paxi.Actors.Epochs.Bootstrap;

/// <summary>Decides when new replicas, whose journals have no epoch, may bootstrap a cluster together.</summary>
internal sealed class ClusterBootstrap(
    IEpochHost host, IEpochState state, EpochOptions options, LocalJournal journal, EpochPeers peers,
    MemberJournals journals, EpochHeartbeats heartbeats, RoleControl roles)
{
    /// <summary>
    /// A majority waits this many heartbeat intervals for the other voters. Admitting one later costs an epoch.
    /// </summary>
    private const int TimeoutIntervals = 10;

    private TimeSpan _startedAt;

    /// <summary>When a peer last reported that it takes part in an epoch.</summary>
    private TimeSpan? _clusterSeenAt;

    /// <summary>
    /// Whether this replica, while it is new, may vote for a first epoch. Otherwise it might contradict a vote that it
    /// cast with a journal that is lost.
    /// </summary>
    public bool MayVote => IsCandidate && options.MayBootstrap && IsReady(NewVoters());

    private bool IsCandidate => state.FirstStart is { Founds: true } && state.Past is null;

    private TimeSpan Timeout => TimeoutIntervals * options.BeatInterval;

    private bool HasTimedOut => host.Now - _startedAt >= Timeout;

    private bool SeesCluster => host.Now - _clusterSeenAt < Timeout;

    public void Start() => _startedAt = host.Now;

    public void OnHeartbeat(EpochBeat heartbeat)
    {
        if (heartbeat.Number > 0)
        {
            _clusterSeenAt = host.Now;
        }
    }

    /// <summary>Answers at once: the peer may have missed the last heartbeat, and both wait for each other.</summary>
    public void OnFirstContact(ReplicaId peer)
    {
        if (state.IsNew && journal.IsDurable)
        {
            heartbeats.Send(peer, withIdentity: true);
        }
    }

    /// <summary>Checks whether it is time to bootstrap. After the timeout, it reports why the replica waits.</summary>
    /// <returns>The voter that should propose first; null if it is not time.</returns>
    public ReplicaId? Check()
    {
        if (!journal.IsDurable || !IsCandidate || !state.IsVoter)
        {
            return null;
        }

        var present = NewVoters();
        if (options.MayBootstrap && IsReady(present))
        {
            return present[0];
        }

        if (!SeesCluster && HasTimedOut)
        {
            roles.Deny(ExplainWait(present));
        }

        return null;
    }

    /// <summary>
    /// The first epoch; null if a cluster exists or too few voters are present. Only the voters whose journals it lists
    /// can decide the next epoch.
    /// </summary>
    public Epoch? FirstEpoch()
    {
        var (present, voters) = (NewVoters(), state.Current.Voters);
        return state.Past is not null || 2 * present.Length <= voters.Length
            ? null
            : new Epoch(1, voters)
            {
                Identity = journals.NewCluster(since: 1, present),
                Placement = state.Current.Placement,
                Level = present.Min(voter => journals.LevelOf(voter, _startedAt) ?? 0),
            };
    }

    /// <summary>
    /// Either all voters are present, or a majority is and a voter with existing state has had time to report it.
    /// </summary>
    private bool IsReady(ReplicaId[] present) => !SeesCluster
        && (present.Length == state.Current.Voters.Length
            || (2 * present.Length > state.Current.Voters.Length && HasTimedOut));

    /// <summary>The configured voters that are present and new, in the order of their IDs.</summary>
    private ReplicaId[] NewVoters() =>
    [
        .. state.Current.Voters.Where(
            voter => voter == state.Self || (journals.JournalOf(voter) != 0 && peers.NumberOf(voter) == 0)),
    ];

    private string ExplainWait(ReplicaId[] present) => options.MayBootstrap
        ? $"{state.Self} is starting for the first time and waits for more of the other voters: "
            + $"{string.Join(", ", present)} of {string.Join(", ", state.Current.Voters)} "
            + $"{(present.Length == 1 ? "is" : "are")} present"
        : $"{state.Self} has an empty journal and paxi.bootstrap = off, so it waits for an existing cluster. "
            + "If it had data, check that its volume is mounted. "
            + "For the first start of a new cluster, start the voters with --bootstrap on.";
}
