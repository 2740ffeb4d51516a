using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>The proposer: drives a change of the members from the joint epoch to the new one, or back.</summary>
public sealed partial class EpochsActor
{
    /// <summary>Four times as long is enough for both phases over any link for which the other settings are.</summary>
    private const int MostDoublings = 2;

    /// <summary>Proposals since the last epoch was learned.</summary>
    private int _tries;

    private void OnChange(ChangeMembers change)
    {
        var asker = Sender;
        Begin(change, ended => asker.Tell(ended, Self));
    }

    /// <param name="change">Who is added and removed.</param>
    /// <param name="answer">Told once, how it ended.</param>
    private void Begin(ChangeMembers change, Action<ChangeEnded> answer)
    {
        ImmutableArray<ReplicaId> voters = [.. _epoch.Voters.Union(change.Add).Except(change.Remove).Order()];
        var error = _change is not null || _epoch.IsJoint ? $"the members are being changed already ({_epoch}); one change at a time"
            : !_epoch.Voters.Contains(_self) ? $"replica {_self} is no voter; ask one of {string.Join(", ", _epoch.Voters)}"
            : Fault(voters);
        if (error is not null)
        {
            answer(new ChangeEnded(EpochView.Of(_epoch), error));
            return;
        }

        _change = new Change(answer, voters, Now) { Before = _epoch.Voters };
        Timers.StartSingleTimer(DeadlineTimer, DeadlinePassed.Instance, _options.ChangeTimeout);
        GoOn();
    }

    private string? Fault(ImmutableArray<ReplicaId> voters)
    {
        if (voters.SequenceEqual(_epoch.Voters))
        {
            return $"the voters are {string.Join(", ", voters)} already";
        }

        if (LineupFault(voters) is { } fault)
        {
            return fault;
        }

        try
        {
            _ = _epoch.ToJoint(voters).Quorums(_rules);
            return null;
        }
        catch (ArgumentException cause)
        {
            return cause.Message;
        }
    }

    /// <summary>Does the next step of a change, if it is time for it.</summary>
    private void GoOn()
    {
        if (_proposal is not null || Timers.IsTimerActive(ProposeTimer))
        {
            return;
        }

        if (_first is { } first)
        {
            GoOnAsNew(first);
        }
        else if (_change is not null && !_epoch.IsJoint)
        {
            Propose();
        }
        else if (_epoch.IsJoint && _majority.IndexOf(_self) >= 0 && (IsReadyToEnd() || _change?.IsOverdue == true))
        {
            // The driver at once; the others only if it does not.
            StartProposing(_change is not null ? TimeSpan.Zero : (2 + (3 * _random.NextDouble())) * _options.BeatInterval);
        }
        else if (_change is null && Renewed() is not null)
        {
            StartProposing(_epoch.Voters.First(voter => JournalOf(voter) != 0) == _self ? TimeSpan.Zero : (2 + (3 * _random.NextDouble())) * _options.BeatInterval);
        }
        else if (Relined() is not null)
        {
            StartProposing(FreshVoters()[0] == _self ? TimeSpan.Zero : (2 + (3 * _random.NextDouble())) * _options.BeatInterval);
        }
        else if (KeepsLineup && !_epoch.IsJoint && _acceptor.Vote.Epoch is not null)
        {
            // Who has voted for an epoch grants no leases to those that it leaves out, so it is brought to its end.
            StartProposing((2 + (3 * _random.NextDouble())) * _options.BeatInterval);
        }
    }

    /// <summary>New voters have caught up before they count.</summary>
    private bool IsReadyToJoin(Change change) => !change.Voters.Any(IsLate);

    /// <summary>
    /// A new voter that has not told, in the present epoch, that it is synced, or with which journal: one that the joint epoch did not list would not vote in it, not even for the way back.
    /// </summary>
    private bool IsLate(ReplicaId voter) => !_epoch.Voters.Contains(voter)
        && (!_peers.IsSynced(voter, _epoch.Number) || (_epoch.Identity is not null && JournalOf(voter) == 0));

    /// <summary>Whoever does not know the joint epoch does not vote for the next one: asked before a majority does, all would have to be asked again, later.</summary>
    private bool IsReadyToEnd()
    {
        if (KeepsLineup)
        {
            // Of those that take part enough are whole, and newcomers take part later.
            return _majority.IsPhase1Quorum(_peers.Those(_majority, _epoch.Number, synced: false));
        }

        var (old, @new) = (_rules(_epoch.Before), _rules(_epoch.Voters));
        return _majority.IsPhase1Quorum(_peers.Those(_majority, _epoch.Number, synced: false))
            && old.Blocks(_peers.Those(old, _epoch.Number, synced: false))
            && @new.BlocksPhase1(_peers.Those(@new, _epoch.Number, synced: true));
    }

    private void StartProposing(TimeSpan pause)
    {
        if (pause == TimeSpan.Zero)
        {
            Propose();
        }
        else
        {
            Timers.StartSingleTimer(ProposeTimer, ProposeDue.Instance, pause);
        }
    }

    private void Propose()
    {
        // Where voters are left out, that may have been proposed before the change was ready.
        if (_change is { } change && _proposal?.IsAccepting == true && (!KeepsLineup || (change.IsReady && _proposal.Value.IsJoint)))
        {
            _change = change with { IsProposed = true };
        }

        if (Wanted() is not { } wanted)
        {
            _proposal = null;
            return;
        }

        _highest = Ballot.Max(_highest, _acceptor.Vote.Promised).Next(_self);
        _proposal = new EpochProposal(_highest, wanted, _majority);
        Broadcast(new EpochPrepare(_self, wanted.Number, _highest));
        // No answer, or a rival: again, with a higher ballot, after a time that two rivals hardly share. Over a long link the
        // answers need more than that, so the next tries have longer.
        Timers.StartSingleTimer(ProposeTimer, ProposeDue.Instance, (1 + _random.NextDouble()) * _options.RetransmitInterval * (1 << _tries));
        _tries = Math.Min(_tries + 1, MostDoublings);
    }

    private Epoch? Wanted()
    {
        if (IsNew)
        {
            return Founding();
        }

        if (!_epoch.IsJoint)
        {
            // A change may wait for long until its new voters have caught up; meanwhile others may fall silent.
            return _change is not { } change ? Renewed() ?? Relined() ?? (KeepsLineup ? _acceptor.Vote.Epoch : null)
                : !change.IsProposed && Relined() is { } relined ? relined
                : MayPropose(change) && LineupFault(change.Voters) is null ? _epoch.ToJoint(change.Voters) with { Identity = _change.Identity, Lineup = KeepsLineup ? SyncedLineup : null } : null;
        }

        if (_change?.IsOverdue == true)
        {
            return _epoch.ToAborted();
        }

        // Nobody can be left out or rejoin in a joint epoch, so the change waits for a repair outside of it.
        return !IsReadyToEnd() ? null : LacksIntactCopy(_epoch.Voters) ? _epoch.ToAborted() : _epoch.ToFinal();
    }

    private bool MayPropose(Change change)
    {
        if (change.IsProposed)
        {
            // It may be decided already, whoever is heard now.
            return true;
        }

        if (change.IsReady && !IsReadyToJoin(change))
        {
            // One of the new voters has started anew, perhaps with another journal.
            _change = change = change with { IsReady = false };
        }

        if (!change.IsReady && IsReadyToJoin(change))
        {
            change = change with { IsReady = true, Since = Now, Identity = _epoch.Identity is { } identity ? Seated(change.Voters, identity) : null };
        }

        return MayBegin(change) && change.IsReady && !LacksIntactCopy(change.Voters);
    }

    private void OnReject(EpochReject reject)
    {
        if (reject.Number == _acceptor.Vote.Number && reject.Promised.Counter < EpochOptions.LargestCounter)
        {
            _highest = Ballot.Max(_highest, reject.Promised);
        }
    }

    private void OnDeadline()
    {
        if (_change is not { } change)
        {
            return;
        }

        if (_epoch.IsJoint)
        {
            // Goes back; the answer comes with the next epoch.
            _change = change with { IsOverdue = true };
            _proposal = null;
            Timers.Cancel(ProposeTimer);
            GoOn();
            return;
        }

        End($"not within {_options.ChangeTimeout.TotalSeconds.ToString(CultureInfo.InvariantCulture)} s: {Missing(change)}; the members are as before");
    }

    private string Missing(Change change)
    {
        if (LacksIntactCopy(change.Voters))
        {
            return $"the journal of {string.Join(", ", change.Voters.Where(IsWhole))} is being repaired, "
                + "and no other replica that would stay has a complete copy";
        }

        var late = change.Voters.Where(IsLate).ToArray();
        return late.Length == 0 ? "no majority of the members answers" : $"{string.Join(", ", late)} {(late.Length == 1 ? "has" : "have")} not caught up";
    }

    private void EndChangeIfDone()
    {
        if (_change is not { } change)
        {
            return;
        }

        if (KeepsLineup && !_epoch.IsJoint && !change.IsOverdue && _epoch.Voters.SequenceEqual(change.Before))
        {
            // The same voters, of whom others take part: the change goes on from its beginning.
            _change = change with { IsProposed = false, IsReady = false };
            return;
        }

        if (_epoch.IsJoint)
        {
            if (!_epoch.Voters.SequenceEqual(change.Voters))
            {
                End($"another change came first: {_epoch}");
            }
        }
        else if (_epoch.Voters.SequenceEqual(change.Voters))
        {
            End(null);
        }
        else
        {
            End(change.IsOverdue ? "the new voters were not synced in time; the members are as before" : $"another change came first: {_epoch}");
        }
    }

    private void End(string? error)
    {
        var (answer, ended) = (_change!.Answer, new ChangeEnded(EpochView.Of(_epoch), error));
        if (error is null)
        {
            _removal.WhenConfirmed(() => answer(ended));
        }
        else
        {
            answer(ended);
        }

        _change = null;
        _proposal = null;
        Timers.Cancel(DeadlineTimer);
        Timers.Cancel(ProposeTimer);
        Timers.Cancel(AskTimer);
    }

    /// <param name="Answer">Told how it ended.</param>
    /// <param name="Voters">Who shall vote.</param>
    /// <param name="Since">When it was asked for, and then when the new voters had caught up.</param>
    private sealed record Change(Action<ChangeEnded> Answer, ImmutableArray<ReplicaId> Voters, TimeSpan Since)
    {
        /// <summary>Who votes until then.</summary>
        public ImmutableArray<ReplicaId> Before { get; init; }

        /// <summary>Whether the new voters have caught up.</summary>
        public bool IsReady { get; init; }

        /// <summary>With the journals of the new voters, as they had told when they had caught up.</summary>
        public DeploymentIdentity? Identity { get; init; }

        /// <summary>Since when too few are heard; null when they are enough.</summary>
        public TimeSpan? Unheard { get; init; }

        /// <summary>When the members were last asked whether they are there.</summary>
        public TimeSpan? Asked { get; init; }

        /// <summary>Whether anybody was asked to vote for it.</summary>
        public bool IsProposed { get; init; }

        public bool IsOverdue { get; init; }
    }

    private sealed record ProposeDue : INoSerializationVerificationNeeded
    {
        public static readonly ProposeDue Instance = new();
    }

    private sealed record DeadlinePassed : INoSerializationVerificationNeeded
    {
        public static readonly DeadlinePassed Instance = new();
    }
}
