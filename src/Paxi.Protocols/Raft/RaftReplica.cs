using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Simple;

namespace Paxi.Protocols.Raft;

/// <summary>A Raft replica with pre-vote, check-quorum, pipelining and ReadIndex reads.</summary>
/// <remarks>
/// Three invariants are checked in production. <see cref="RaftState.ChangeTo"/> checks that the term never decreases
/// and that the replica votes once in a term. <see cref="ReplicatedLog.Truncate"/>, the only way to replace an entry,
/// checks that a committed entry never changes.
/// </remarks>
public class RaftReplica() : LogReplica<RaftState>(new RaftState(0, null)), ITransfersLeadership
{
    /// <summary>How long a new commit index waits for an entry that can carry it to the followers.</summary>
    private static readonly TimeSpan s_commitDelay = TimeSpan.FromMilliseconds(5);

    // An election. A set is null unless its phase is in progress.
    private HashSet<ReplicaId>? _preVotes;
    private HashSet<ReplicaId>? _votes;
    private TimeSpan _electionBegan;
    private int _electionsWithoutLeader;
    private TimeSpan _leaderTrustedUntil;
    private TimeSpan _leaderHeardAt;

    /// <summary>The highest commit index accepted as a follower. The log's own rises only after a sync.</summary>
    private long _followerCommitIndex;

    // The leader's state.
    private Dictionary<ReplicaId, Follower> _followers = [];
    private long _firstSlotOfTerm;
    private long _commitIndex;
    private long _sequence;
    private (long Sequence, long Slot)? _pendingRead;

    /// <inheritdoc/>
    public override long Term => State.Term;

    /// <summary>At the leader, the last slot that a quorum stores.</summary>
    internal long Replicated => QuorumReached(member => member == Id ? Log.Last : _followers[member].Match);

    /// <inheritdoc/>
    protected override void OnStart()
    {
        Every(HeartbeatInterval, Heartbeat);

        // The likely leader does not wait, which keeps the first start and membership changes short.
        After(Id == (Term == 0 ? Members[0] : State.VotedFor) ? TimeSpan.Zero : RandomTimeout(), OnElectionTimeout);
    }

    /// <inheritdoc/>
    protected override void OnStepDown(long term)
    {
        if (term > Term)
        {
            State = State.ChangeTo(term, votedFor: null);
        }

        (Leader, _preVotes, _votes, _pendingRead) = (null, null, null, null);
    }

    /// <summary>Adopts a higher term that the log can store, and returns whether the term is the current one.</summary>
    private bool ObserveTerm(long term)
    {
        if (term > Term && term < Ballot.LargestCounter)
        {
            OnStepDown(term);
        }

        return term == Term;
    }

    // Elections.

    /// <summary>The range grows after split votes, because messages may take longer than the timeout.</summary>
    private TimeSpan RandomTimeout() =>
        ElectionTimeout * (1 + (Random.NextDouble() * Math.Clamp(_electionsWithoutLeader, 1, 8)));

    /// <summary>While the leader's heartbeats wait on a saturated link, the time since that link moved bytes.</summary>
    private TimeSpan? LeaderDelay
    {
        get
        {
            if (IsLeader || Leader is not { } leader)
            {
                return null;
            }

            var start = HeartbeatTimeoutStart(_leaderHeardAt, leader);
            if (start <= _leaderHeardAt)
            {
                return null;
            }

            var delay = Now - start;
            return delay < ElectionTimeout ? delay : null;
        }
    }

    private bool HasAnsweredRecently(ReplicaId follower) =>
        Now - ReplyTimeoutStart(_followers[follower].HeardAt, follower) < ElectionTimeout;

    private void OnElectionTimeout()
    {
        if (LeaderDelay is { } delay)
        {
            After(TimeSpan.FromTicks(Math.Max(0, (RandomTimeout() - delay).Ticks)), OnElectionTimeout);
            return;
        }

        After(RandomTimeout(), OnElectionTimeout);
        if (!IsLeader)
        {
            Leader = null;
            if (CanLead)
            {
                _preVotes = [];
                Broadcast(new PreVote(Term, Log.Last, Log.LastTerm));
            }
        }
        else if (!IsQuorum(member => member == Id || HasAnsweredRecently(member)))
        {
            // Check-quorum: a leader that no majority answers releases its followers and clients.
            OnStepDown(Term);
        }
    }

    private bool IsUpToDate(long lastSlot, long lastTerm) =>
        lastTerm > Log.LastTerm || (lastTerm == Log.LastTerm && lastSlot >= Log.Last);

    /// <summary>A delayed leader counts as live, unless its own candidacy shows that it no longer leads.</summary>
    private bool HasLiveLeader(ReplicaId candidate) =>
        IsLeader || Now < _leaderTrustedUntil || (LeaderDelay is not null && candidate != Leader);

    internal void On(PreVote request)
    {
        var granted = ObserveTerm(request.Term) && !HasLiveLeader(request.From)
            && IsUpToDate(request.LastSlot, request.LastTerm);
        Send(request.From, new PreVoteReply(Term, granted));
    }

    internal void On(PreVoteReply reply)
    {
        if (ObserveTerm(reply.Term) && reply.Granted && _preVotes?.Add(reply.From) == true
            && IsQuorum(_preVotes.Contains))
        {
            StartElection();
        }
    }

    /// <inheritdoc/>
    public void StartElection()
    {
        State = State.ChangeTo(Term + 1, votedFor: Id);
        (_preVotes, _votes, _electionBegan) = (null, [], Now);
        _electionsWithoutLeader++;
        Broadcast(new RequestVote(Term, Log.Last, Log.LastTerm));
    }

    /// <inheritdoc/>
    public bool CanWin(ReplicaId follower) => _followers[follower].Match == Log.Last;

    internal void On(RequestVote request)
    {
        // A candidate of an earlier term is outdated, and learns the current term from the reply (section 5.1).
        var isOfCurrentTerm = ObserveTerm(request.Term);

        // One vote in each term allows one leader at most. A repeated request gets the same vote again (section 5.2).
        var hasNoOtherVote = State.VotedFor is null || State.VotedFor == request.From;

        // Every quorum has a voter with all committed entries, so the winner has them too (section 5.4.1).
        var hasCompleteLog = IsUpToDate(request.LastSlot, request.LastTerm);

        var granted = isOfCurrentTerm && hasNoOtherVote && hasCompleteLog;
        if (granted)
        {
            State = State.ChangeTo(Term, votedFor: request.From);
            _preVotes = null;
            After(RandomTimeout(), OnElectionTimeout);
        }

        Send(request.From, new VoteReply(Term, granted));
    }

    internal void On(VoteReply reply)
    {
        if (ObserveTerm(reply.Term) && reply.Granted && _votes?.Add(reply.From) == true && IsQuorum(_votes.Contains))
        {
            (Leader, _preVotes, _votes, _electionsWithoutLeader) = (Id, null, null, 0);

            // The first replies may take as long as the votes did.
            var expectedAt = Now + (Now - _electionBegan);
            _followers = Peers.ToDictionary(
                static peer => peer, _ => new Follower(Log.Last, Pipeline, expectedAt, ElectionTimeout));

            // Entries of earlier terms are committed only together with one of this term.
            _firstSlotOfTerm = Log.Last + 1;
            OnPropose(Batch.NoOp);
        }
    }

    // Replication at the leader.

    /// <inheritdoc/>
    protected override void OnPropose(Batch batch)
    {
        Log.Append(Term, batch);
        foreach (var peer in Peers)
        {
            Replicate(peer);
        }

        Advance();
    }

    /// <summary>Sends the entries that fit in the follower's window, while the leader's disk writes them.</summary>
    private void Replicate(ReplicaId peer)
    {
        var follower = _followers[peer];
        while (follower.HasRoom(Now) && Log.TermAt(follower.Sent) is { } term
            && Log.Read(follower.Sent + 1, follower.Limit) is [_, ..] entries)
        {
            SendNow(peer, new AppendEntries(Term, ++_sequence, follower.Sent, term, Log.Committed, entries));
            follower.OnSent(entries, Now);
        }
    }

    /// <summary>
    /// Heartbeats wait for the disk, so a leader whose disk hangs is replaced. They can therefore announce a commit
    /// index that still waits for the disk too.
    /// </summary>
    private void Heartbeat()
    {
        foreach (var peer in IsLeader ? Peers : [])
        {
            var sent = _followers[peer].Sent;
            Send(peer, Log.TermAt(sent) is { } term
                ? new AppendEntries(Term, ++_sequence, sent, term, Math.Max(Log.Committed, _commitIndex), [])
                : new InstallSnapshot(Term, ++_sequence, Log.Committed));
        }
    }

    internal void On(AppendReply reply)
    {
        if (!ObserveTerm(reply.Term) || !IsLeader || (reply.Success && reply.Slot > Log.Last))
        {
            return;
        }

        var follower = _followers[reply.From];
        (follower.HeardAt, follower.Answered) = (Now, Math.Max(follower.Answered, reply.Sequence));
        if (reply.Success)
        {
            follower.OnAcknowledged(reply.Slot, ReplyTimeoutStart(follower.AwaitedSince ?? Now, reply.From), Now);
        }
        else if (reply.Sequence > follower.RewoundAt)
        {
            // The other messages in flight will be rejected too, and must not rewind again.
            follower.Rewind(Math.Min(reply.Slot, Log.Last));
            follower.RewoundAt = _sequence;
        }

        Replicate(reply.From);
        Advance();
    }

    /// <summary>Commits what a quorum stores, and answers the reads that a quorum has confirmed.</summary>
    private void Advance()
    {
        if (Replicated is var slot && slot >= _firstSlotOfTerm && Log.Commit(slot))
        {
            _commitIndex = slot;
            After(s_commitDelay, AnnounceCommit);
        }

        if (_pendingRead is { } read && IsQuorum(member => member == Id || _followers[member].Answered > read.Sequence))
        {
            _pendingRead = null;
            AnswerReads(read.Slot);
        }
    }

    private void AnnounceCommit() => Heartbeat();

    /// <summary>ReadIndex: notes the commit index, and confirms by heartbeats that no later leader exists.</summary>
    protected override void OnRead()
    {
        _pendingRead = (_sequence, Math.Max(Log.Committed, _firstSlotOfTerm));
        Heartbeat();
        Advance();
    }

    // Replication at a follower.

    /// <summary>Returns false, and tells the sender so, if its term is over.</summary>
    private bool TryFollow(ReplicaId leader, long term)
    {
        if (!ObserveTerm(term))
        {
            Send(leader, new AppendReply(Term, Sequence: 0, Success: false, Slot: 0));
            return false;
        }

        (Leader, _preVotes, _votes, _electionsWithoutLeader) = (leader, null, null, 0);
        (_leaderHeardAt, _leaderTrustedUntil) = (Now, Now + ElectionTimeout);
        After(RandomTimeout(), OnElectionTimeout);
        return true;
    }

    internal void On(AppendEntries append)
    {
        if (!TryFollow(append.From, append.Term))
        {
            return;
        }

        if (Log.TermAt(append.Previous) != append.PreviousTerm)
        {
            var resumeAfter = append.Previous > Log.Last ? Log.Last : Log.Committed;
            Send(append.From, new AppendReply(Term, append.Sequence, Success: false, resumeAfter));
            return;
        }

        var match = append.Previous;
        foreach (var entry in append.Entries)
        {
            // Only a faulty leader sends a gap or an impossible term.
            if (entry.Slot != match + 1 || entry.Term < 1 || entry.Term > Term)
            {
                break;
            }

            if (Log.TermAt(entry.Slot) != entry.Term)
            {
                // A catch-up may have brought committed entries that a deposed leader does not know.
                if (IsCommitted(entry.Slot) || (entry.Slot > Log.Last && !Log.HasRoom))
                {
                    break;
                }

                Log.Truncate(entry.Slot);
                Log.Append(entry);
            }

            match = entry.Slot;
        }

        _followerCommitIndex = Math.Max(_followerCommitIndex, Math.Min(append.Committed, match));
        Log.Commit(Math.Min(append.Committed, match));
        Send(append.From, new AppendReply(Term, append.Sequence, Success: true, match));
    }

    private bool IsCommitted(long slot) =>
        slot <= Log.Committed || slot <= _commitIndex || slot <= _followerCommitIndex;

    internal void On(InstallSnapshot install)
    {
        if (TryFollow(install.From, install.Term))
        {
            Log.CatchUp(install.Slot, install.From);
            Send(install.From, new AppendReply(Term, install.Sequence, Success: false, Log.Committed));
        }
    }
}
