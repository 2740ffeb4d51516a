using Akka.Event;

namespace Paxi.Actors.Epochs;

/// <summary>Gives a voter that has lost its journal a vote with its new one. This class has both sides.</summary>
/// <remarks>
/// The replica asks one voter after the other. A voter first removes the replica, and on a later request adds it like
/// any replica that joins. A voter that refuses gives its reason.
/// <para>
/// A voter answers the replica only while it does not hear the journal that has the vote (PeerAddresses.cs). The
/// replica requests the removal only while most other voters answer it, so one cut link evicts no running voter.
/// </para>
/// </remarks>
/// <param name="changesMembers">Whether the protocol supports membership changes.</param>
internal sealed class VoterReplacement(
    IEpochHost host, IEpochState state, EpochOptions options, bool changesMembers, LocalJournal journal,
    LostJournalReport report, RoleControl roles, MembershipChanger changer, EpochHeartbeats heartbeats)
{
    /// <summary>A request goes to the next voter after this many heartbeat intervals.</summary>
    private const int RequestIntervals = 4;

    /// <summary>Reasons come from peers, so only this many are remembered and logged.</summary>
    private const int MaxRefusals = 16;

    private const int MaxReasonLength = 400;

    private readonly HashSet<string> _refusals = new(StringComparer.Ordinal);

    /// <summary>When each voter last answered a heartbeat of this replica with its epoch.</summary>
    private readonly Dictionary<ReplicaId, TimeSpan> _answeredAt = [];
    private string? _lastRefusal;
    private long _intervals;

    /// <summary>Whether this replica requests a vote for its journal until an epoch lists it.</summary>
    public bool IsRequesting { get; private set; }

    public void BeginRequesting() => IsRequesting = true;

    /// <summary>Denies service because the past epoch lists another journal for this replica.</summary>
    public void ReportLostJournal()
    {
        if (state.Past is { Identity: { } cluster } past)
        {
            roles.Deny(report.Describe(past, cluster, _lastRefusal));
        }
    }

    /// <summary>Updates the report, because other voters may have lost their journals or come back.</summary>
    public void RefreshReport()
    {
        if (roles.IsDenied && state.Past?.Identity is { } cluster && cluster.JournalOf(state.Self) != 0)
        {
            ReportLostJournal();
        }
    }

    public void OnNotice(EpochNotice notice)
    {
        if (state.IsNew && notice.Epoch.Voters.Contains(notice.From))
        {
            _answeredAt[notice.From] = host.Now;
        }
    }

    public void OnInterval()
    {
        var epoch = state.IsNew ? state.Past : state.Current;
        if (!IsRequesting || epoch is null)
        {
            return;
        }

        // The voters ignore a request during another change.
        if (epoch.IsJoint)
        {
            return;
        }

        // Only an epoch with a cluster ID lists the journals of its voters.
        if (epoch.Identity is null)
        {
            return;
        }

        // The vote is given to the journal's ID, which must survive a restart.
        if (!journal.IsDurable)
        {
            return;
        }

        if (++_intervals % RequestIntervals != 1)
        {
            return;
        }

        if (epoch.Voters.Contains(state.Self) && epoch.ListsJournal(state.Self, journal.Id))
        {
            IsRequesting = false;
            return;
        }

        ReplicaId[] others = [.. epoch.Voters.Where(voter => voter != state.Self)];
        var silent = Array.FindAll(others, voter => !HasAnswered(voter));
        if (state.IsNew && epoch.Voters.Contains(state.Self) && 2 * silent.Length >= others.Length)
        {
            // The regular heartbeats go only to the configured voters.
            Array.ForEach(silent, voter => heartbeats.Send(voter, withIdentity: true));
        }
        else if (others.Length > 0)
        {
            var voter = others[(int)(_intervals / RequestIntervals % others.Length)];
            host.Send(voter, new AdmitJournal(state.Self, journal.Id));
        }
    }

    /// <returns>Whether a membership change has begun.</returns>
    public bool OnRequest(AdmitJournal request)
    {
        if (state.IsNew || !state.IsVoter)
        {
            return false;
        }

        if (!options.TakesRequests)
        {
            Refuse(request.From, MemberChangeAccess.Off.Refusal());
            return false;
        }

        var epoch = state.Current;
        if (changer.IsActive || epoch.IsJoint || !changesMembers)
        {
            return false;
        }

        var isVoter = epoch.Voters.Contains(request.From);
        if (isVoter
            && (epoch.Identity?.JournalOf(request.From) is null or 0 || epoch.ListsJournal(request.From, request.Journal)))
        {
            return false;
        }

        var change = isVoter ? new ChangeMembers([], [request.From]) : new ChangeMembers([request.From], []);
        return changer.TryBegin(change, outcome => OnChangeEnded(request.From, wasRemoval: isVoter, outcome));
    }

    public void OnRefusal(AdmissionRefusal refusal)
    {
        var reason = refusal.Reason.ReplaceLineEndings(" ");
        reason = reason.Length <= MaxReasonLength ? reason : reason[..MaxReasonLength];
        if (!IsRequesting || !IsNewRefusal(reason))
        {
            return;
        }

        _lastRefusal = $"{refusal.From} refuses to let it vote with its empty journal: {reason}";
        if (state.IsNew && state.Past?.Identity is not null)
        {
            ReportLostJournal();
        }
        else
        {
            host.Log.Warning("{0} refused to make {1} a voter again: {2}", refusal.From, state.Self, reason);
        }
    }

    private bool HasAnswered(ReplicaId voter) => _answeredAt.TryGetValue(voter, out var at)
        && host.Now - at <= (RequestIntervals + 1) * options.HeartbeatInterval;

    private void OnChangeEnded(ReplicaId requester, bool wasRemoval, ChangeEnded outcome)
    {
        if (outcome.Error is { } error)
        {
            Refuse(requester, error);
        }
        else if (wasRemoval)
        {
            host.Log.Warning(
                "{0} removed the voter {1}, which lost its journal and asked to be replaced.", state.Self, requester);
        }
        else
        {
            host.Log.Warning("{0} added {1} as a voter again, with its new journal.", state.Self, requester);
        }
    }

    private void Refuse(ReplicaId requester, string reason)
    {
        if (IsNewRefusal($"{requester}: {reason}"))
        {
            host.Log.Warning("{0} refused to replace {1}, which lost its journal: {2}", state.Self, requester, reason);
        }

        host.Send(requester, new AdmissionRefusal(state.Self, reason));
    }

    /// <summary>Requests are repeated, and they are usually refused for the same reason.</summary>
    private bool IsNewRefusal(string reason) => _refusals.Count < MaxRefusals && _refusals.Add(reason);
}
