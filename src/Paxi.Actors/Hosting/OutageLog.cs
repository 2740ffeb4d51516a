using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Logs the start, cause and end of each outage, from a replica's status. It is silent until the replica has been
/// ready, because the start reports its own progress. Each line follows the replica's ID.
/// </summary>
/// <param name="settings">The section <c>paxi</c>.</param>
internal sealed class OutageLog(IProtocol protocol, Config settings, Action<string> warn, Action<string> inform)
{
    /// <summary>How often the host reads the status, which also limits the number of lines.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>A voter that starts or joins gets this long to connect for the first time.</summary>
    private static readonly TimeSpan s_firstContact = TimeSpan.FromSeconds(5);

    /// <summary>From when the absence of each voter is reported.</summary>
    private Dictionary<ReplicaId, TimeSpan> _expectedAt = [];
    private ReplicaId[] _missing = [];
    private ReplicaId? _leader;
    private Outage? _outage;
    private bool _hasBeenReady;
    private int _lateAnswers;

    /// <param name="status">Null if the replica has not answered in time.</param>
    /// <param name="epoch">The epoch of the replica's roles; null until they have started.</param>
    /// <param name="now">A monotonic time.</param>
    public void Observe(ParsedStatus? status, Epoch? epoch, TimeSpan now)
    {
        // One late answer means that requests are slow, and not that they fail.
        var isLate = status is null or { State: ReplicaState.Running, Links.HasAnswered: false };
        _lateAnswers = isLate ? _lateAnswers + 1 : 0;
        if (_lateAnswers == 1)
        {
            return;
        }

        var problem = status is null
            ? new HealthProblem(ProblemKind.NotRunning, "the replica is too busy to report its status")
            : status.FindProblem(protocol.NeedsLeader);

        _hasBeenReady |= problem is null;
        if (!_hasBeenReady || epoch is null)
        {
            return;
        }

        // The removal of a voter is deliberate, and has its own message.
        if (problem?.Kind == ProblemKind.NoVote)
        {
            return;
        }

        if (status is { State: ReplicaState.Running, Links.HasAnswered: true })
        {
            ObserveVoters(status.Links, epoch, now);
            ObserveLeader(status);
        }

        if (problem is not null)
        {
            Report(problem.Kind, $"not ready: {problem.Message}", now);
        }
        else if (FindKeysWithoutQuorum(epoch) is { } keys)
        {
            Report(null, $"no quorum for {keys}, because {string.Join(", ", _missing)} cannot vote", now);
        }
        else if (_outage is not null)
        {
            var seconds = (now - _outage.Since).TotalSeconds;
            inform(FormattableString.Invariant($"outage ended {seconds:0} s after it was detected"));
            _outage = null;
        }
    }

    private void Report(ProblemKind? kind, string cause, TimeSpan now)
    {
        // The message of a replica that is not ready may have a number that keeps changing.
        var isKnown = _outage is not null && _outage.Kind == kind && (kind is not null || _outage.Cause == cause);
        if (!isKnown)
        {
            warn($"outage {(_outage is null ? "began" : "continues")}: {cause}");
            _outage = new Outage(_outage?.Since ?? now, kind, cause);
        }
    }

    private void ObserveVoters(LinksStatus links, Epoch epoch, TimeSpan now)
    {
        _expectedAt = epoch.Members.ToDictionary(
            static voter => voter,
            voter => links.Unavailable.Contains(voter)
                ? _expectedAt.GetValueOrDefault(voter, now + s_firstContact)
                : now);
        ReplicaId[] missing = [.. links.Unavailable.Intersect(epoch.Members).Where(voter => _expectedAt[voter] <= now)];
        if (missing.Except(_missing).ToArray() is [_, ..] lost)
        {
            inform($"has lost contact with {string.Join(", ", lost)}");
        }

        if (_missing.Except(missing).Intersect(epoch.Members).ToArray() is [_, ..] returned)
        {
            inform($"is in contact with {string.Join(", ", returned)} again");
        }

        _missing = missing;
    }

    /// <summary>An election can be shorter than the interval, and then leaves only this line.</summary>
    private void ObserveLeader(ParsedStatus status)
    {
        if (!protocol.NeedsLeader || status.Gateway.Leader is not { } leader)
        {
            return;
        }

        if (_leader is not null && _leader != leader)
        {
            inform($"sees the leader change from {_leader} to {leader}");
        }

        _leader = leader;
    }

    /// <summary>A replica is ready while it can commit any key, although requests for other keys may fail.</summary>
    private string? FindKeysWithoutQuorum(Epoch epoch)
    {
        if (_missing.Length == 0)
        {
            return null;
        }

        try
        {
            return FindKeysWithoutQuorum(epoch, epoch.Voters, epoch.Placement)
                ?? (epoch.IsJoint ? FindKeysWithoutQuorum(epoch, epoch.Before, epoch.PlacementBefore) : null);
        }
        catch (ArgumentException)
        {
            // The rule of a custom protocol may reject these voters, which must not end the host's health reports.
            return null;
        }
    }

    private string? FindKeysWithoutQuorum(Epoch epoch, ImmutableArray<ReplicaId> voters, Placement? placement)
    {
        HashSet<ReplicaId> available = [.. voters.Except(_missing)];
        var quorums = new ClusterQuorums(protocol, settings, voters, epoch.Lineup?.Members ?? [], placement);
        if (quorums.SurvivesWith(available))
        {
            return null;
        }

        return quorums.Rules.Length > 1
            ? string.Join(", ", quorums.PrefixesWithoutQuorum([available]).Select(NameOf))
            : "some operations";

        static string NameOf(string prefix) =>
            prefix.Length == 0 ? "keys without a rule" : $"keys under {SettingsLoader.Quote(prefix)}";
    }

    /// <param name="Kind">Null while the replica is ready, and only some keys lack a quorum.</param>
    private sealed record Outage(TimeSpan Since, ProblemKind? Kind, string Cause);
}
