using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Tracks whether a replica is a voter, and asks the cluster to make it one if its <see cref="StartDecision"/> says so.
/// It asks only at the start, because an operator could otherwise not remove a replica while it runs.
/// </summary>
internal sealed class ReplicaVote(
    StartPlan plan, PaxiSettings settings, IProtocol protocol, ReplicaId self, IJournalStore store, StartLog log)
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _began = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Epoch? _epoch;
    private volatile string? _whyNotJoined = plan.Decision.AsksForVote
        ? $"if the voters have access rules, {self} needs the permission replicate; the log shows a denial"
        : null;

    /// <summary>Whether the replica may have been removed while it was down, and must then ask again.</summary>
    private bool _mayHaveBeenRemoved = plan.Decision.AsksForVote;
    private bool _hadVote;
    private bool _isReplacement;

    /// <summary>The epoch of the replica's roles; null until they have started.</summary>
    public Epoch? Epoch => _epoch;

    /// <summary>Completes when the roles have started.</summary>
    public Task Began => _began.Task;

    /// <summary>Completes when the replica is no longer a voter, has handed over its state, and may stop.</summary>
    public Task Lost => _lost.Task;

    /// <summary>Why a joining replica has no vote yet; null once it votes, or if it is not joining.</summary>
    public string? WhyNotJoined => _whyNotJoined;

    /// <summary>Ignores a joint epoch: it may be rolled back, so a voter that it adds must keep asking.</summary>
    public static Epoch Settled(Epoch epoch) => epoch.IsJoint ? new Epoch(epoch.Number - 1, epoch.Before) : epoch;

    public void OnEpoch(Epoch epoch)
    {
        lock (_gate)
        {
            var votes = EpochJournal.HasLastingVote(epoch, self);
            if (_epoch is null && plan.Decision.AsksForVote)
            {
                _isReplacement = HasLostJournal();
                _whyNotJoined = votes ? null : $"{self} has no vote yet";
            }

            _epoch = epoch;
            _mayHaveBeenRemoved &= votes;
            _hadVote |= votes && !_mayHaveBeenRemoved && !IsKnownAsRemoved(epoch);
            CheckVoteLost();
        }

        _began.TrySetResult();
    }

    /// <summary>Reports the vote, and asks for it if necessary. Completes when no more is to be done.</summary>
    /// <param name="voters">The addresses of the other replicas to ask.</param>
    public async Task RunAsync(ActorSystem system, Func<IEnumerable<Address>> voters, CancellationToken cancellation)
    {
        await Began.WaitAsync(cancellation).ConfigureAwait(false);
        var request = new VoteRequest(system, settings, self, () => _epoch!, voters);
        if (!plan.Decision.AsksForVote)
        {
            if (!_epoch!.Members.Contains(self) || IsKnownAsRemoved(_epoch))
            {
                WarnOfNoVote();
            }
            else if (plan.Decision.Step != StartStep.FromList)
            {
                await ReportVoteAsync(request, cancellation).ConfigureAwait(false);
            }

            return;
        }

        if (EpochJournal.HasLastingVote(_epoch!, self))
        {
            // The report does not wait for the peers, because a script may start them only afterwards.
            var report = IsKnownAsRemoved(_epoch!) ? Task.CompletedTask : ReportVoteAsync(request, cancellation);
            if (!await request.WasRemovedAsync(cancellation).ConfigureAwait(false))
            {
                ConfirmVote();
                await report.ConfigureAwait(false);
                return;
            }
        }

        var before = Settled(_epoch!);
        LogJoin();
        await request.RunAsync(Newcomers, Lost, OnAnswer, cancellation).ConfigureAwait(false);
        WarnOfTolerance(before);
        await ReportVoteAsync(request, cancellation).ConfigureAwait(false);
    }

    public void WarnOfNoVote() => log.Warn(
        $"{self} has no vote in {(IsKnownAsRemoved(_epoch!) ? plan.Reported : _epoch)}; {plan.Terms.HowToAskForVote}");

    /// <summary>Reports why the request has failed for now.</summary>
    public void OnRefused(string reason, bool isTransient = false)
    {
        _whyNotJoined = $"{self} has no vote yet: {reason}";
        (isTransient ? log.Inform : log.Warn)(_whyNotJoined);
    }

    /// <summary>The record of the lost journal stays, so it counts only until this one has had a vote.</summary>
    public bool HasLostJournal()
    {
        try
        {
            return EpochJournal.FindPast(store) is not null
                && StartFacts.Read(store, self).State is JournalState.Empty or JournalState.Joining;
        }
        catch (JournalException)
        {
            // The replica reads the same record, and reports the damage.
            return true;
        }
    }

    private void OnAnswer(ChangeEnded refusal)
    {
        // The replica itself asks for the vote of a replacement, and that request is never deferred.
        if (!refusal.IsDeferred || !_isReplacement)
        {
            OnRefused(refusal.Error!, isTransient: refusal.IsBusy);
        }
    }

    private async Task ReportVoteAsync(VoteRequest request, CancellationToken cancellation)
    {
        await request.UntilVotingAsync(cancellation).ConfigureAwait(false);
        _whyNotJoined = null;
        log.Highlight($"{self} votes: {_epoch}");
    }

    private void LogJoin()
    {
        var (epoch, newcomers) = (Settled(_epoch!), Newcomers());
        _whyNotJoined = $"{self} has no vote yet: waiting for {string.Join(", ", newcomers)} to catch up";
        log.Inform(_isReplacement
            ? $"{self} was a voter with another journal; it becomes a voter again when it has caught up"
            : $"{self} has no vote yet in {epoch}; asking for votes for {string.Join(", ", newcomers)}");
    }

    /// <summary>Only the completed join shows which other replicas the voters have added with this one.</summary>
    private void WarnOfTolerance(Epoch before)
    {
        var epoch = _epoch!;
        if (_isReplacement || !epoch.Voters.Contains(self))
        {
            return;
        }

        foreach (var warning in JoinWarnings.For(protocol, settings, before, [.. epoch.Voters.Except(before.Voters)]))
        {
            log.Warn(warning);
        }
    }

    private ReplicaId[] Newcomers()
    {
        // A zone of one tolerates no failure, so a new zone joins as a whole. Otherwise a replica does not wait for
        // others unasked, because the settings may list replicas that were removed or are only planned.
        var voters = Settled(_epoch!).Voters;
        var together = plan.JoinWith.IsEmpty && !voters.Any(voter => voter.Zone == self.Zone)
            ? settings.Ids.Where(id => id.Zone == self.Zone)
            : plan.JoinWith;
        return _isReplacement ? [self] : [.. together.Except(voters).Union([self]).Order()];
    }

    /// <summary>The journal of a voter that was removed while it was down has an older epoch than its peers.</summary>
    private bool IsKnownAsRemoved(Epoch epoch) =>
        plan.Reported is { } reported && epoch.Number < reported.Number && !reported.Members.Contains(self);

    private void ConfirmVote()
    {
        lock (_gate)
        {
            (_mayHaveBeenRemoved, _hadVote) = (false, true);
            CheckVoteLost();
        }
    }

    private void CheckVoteLost()
    {
        if (_hadVote && !_epoch!.IsJoint && !_epoch.Voters.Contains(self))
        {
            _lost.TrySetResult();
        }
    }
}
