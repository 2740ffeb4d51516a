using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>Requests the formats of this release. The sender gets a <see cref="ChangeEnded"/>.</summary>
internal sealed record FinishUpgrade : INoSerializationVerificationNeeded
{
    public static readonly FinishUpgrade Instance = new();
}

/// <summary>
/// Implements <c>paxi upgrade finish</c>, after which no rollback is possible. It raises the format version
/// (<see cref="Epoch.Level"/>) on request, once every voter supports it.
/// </summary>
/// <remarks>
/// Only answers after the request count, because a voter may have been rolled back. One epoch is enough, because the
/// quorums stay the same.
/// </remarks>
internal sealed class UpgradeFinisher(
    IEpochHost host, IEpochState state, EpochOptions options, MemberJournals journals, EpochHeartbeats heartbeats)
{
    /// <summary>Each phase may take this many heartbeat intervals.</summary>
    private const int TimeoutIntervals = 12;

    private const string Busy = "a membership change is in progress; try again when `paxi members` no longer shows it";

    private Request? _request;

    private bool HasLevel => state.Durable?.Level >= options.SupportedLevel;

    private TimeSpan NextDeadline => host.Now + (TimeoutIntervals * options.HeartbeatInterval);

    public void OnRequest(Action<object> reply)
    {
        if (FindObstacle(state.Current) is { } answer)
        {
            reply(answer);
            return;
        }

        _request = new Asking(reply, host.Now, NextDeadline);
        OnInterval();
    }

    public void OnInterval()
    {
        if (_request is not { } request)
        {
            return;
        }

        var (epoch, unconfirmed) = (state.Current, Unconfirmed(request).ToList());
        if (HasLevel)
        {
            End(request, ChangeEnded.Done(epoch));
        }
        else if (request is Asking && IsConfirmed(request))
        {
            _request = new Proposing(request.Reply, request.Since, NextDeadline);
        }
        else if (host.Now < request.Deadline)
        {
            unconfirmed.ForEach(heartbeats.Query);
        }
        else
        {
            End(request, request is Proposing ? ChangeEnded.Unknown(epoch, "the voters did not decide in time")
                : ChangeEnded.Refused(epoch, unconfirmed.Count == 0 ? Busy : Explain(unconfirmed, request.Since)));
        }
    }

    /// <summary>Null unless the level is to be raised now. The voters may have changed since they confirmed.</summary>
    public Epoch? NextEpoch() =>
        _request is Proposing request && state.Current.Level < options.SupportedLevel && IsConfirmed(request)
            ? state.Current.Next(state.Current.Voters) with { Level = options.SupportedLevel }
            : null;

    /// <summary>The answer to a request that cannot begin; null if it can.</summary>
    private ChangeEnded? FindObstacle(Epoch epoch)
    {
        if (_request is not null)
        {
            return ChangeEnded.Unknown(epoch, "an earlier request is still running");
        }

        // The checks below apply only if an epoch must be proposed.
        if (HasLevel)
        {
            return null;
        }

        if (epoch.IsJoint)
        {
            return ChangeEnded.Refused(epoch, Busy);
        }

        return state.IsVoter ? null : ChangeEnded.Refused(epoch, $"{state.Self} has no vote; ask a voter");
    }

    private bool IsConfirmed(Request request) =>
        state is { IsNew: false, IsVoter: true, Current.IsJoint: false } && !Unconfirmed(request).Any();

    private IEnumerable<ReplicaId> Unconfirmed(Request request) =>
        state.Current.Voters.Where(voter => (journals.LevelOf(voter, request.Since) ?? 0) < options.SupportedLevel);

    private string Explain(List<ReplicaId> voters, TimeSpan since) =>
        string.Join(", ", voters.Select(
            voter => journals.LevelOf(voter, since) is null ? $"{voter} does not answer" : $"{voter} is not upgraded"))
        + "; every voter must be running this release, so nothing was changed";

    private void End(Request request, ChangeEnded answer)
    {
        _request = null;
        request.Reply(answer);
    }

    private abstract record Request(Action<object> Reply, TimeSpan Since, TimeSpan Deadline);

    /// <summary>Nothing has been proposed, so the request can still be refused.</summary>
    private sealed record Asking(Action<object> Reply, TimeSpan Since, TimeSpan Deadline)
        : Request(Reply, Since, Deadline);

    private sealed record Proposing(Action<object> Reply, TimeSpan Since, TimeSpan Deadline)
        : Request(Reply, Since, Deadline);
}
