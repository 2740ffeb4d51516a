using System.Collections.Immutable;
using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <summary>Reports this replica's epoch to its peers, and sends the newest epoch to a peer that is behind.</summary>
/// <param name="configured">The voters that the configuration lists.</param>
internal sealed class EpochHeartbeats(
    IEpochHost host, IEpochState state, EpochOptions options, ImmutableArray<ReplicaId> configured,
    LocalJournal journal, EpochPeers peers, VoterLiveness liveness, HeartbeatEchoes echoes, ForeignPeers foreignPeers,
    Func<bool> isDiskStalled)
{
    private const string Timer = "heartbeat";

    /// <summary>A peer is sent the same epoch at most this many times in a heartbeat interval.</summary>
    private const int NoticesPerInterval = 4;

    private long _intervals;

    /// <summary>
    /// The epoch that heartbeats report. Changes of the voters and of the level rely on it, so it must be on disk.
    /// </summary>
    private long ReportedNumber =>
        !state.IsNew && state.Durable is { } durable && IsChangedSince(durable) ? durable.Number : state.Number;

    private bool HasVote => !state.IsNew && state.IsVoter;

    /// <summary>Whether a voter whose heartbeats are missing loses its vote, or its place in the in-sync set.</summary>
    private bool DetectsFailures => options.RemovesUnreachable || options.HasInSyncSet;

    /// <summary>The end of a joint epoch waits for what heartbeats report, and so does a new vote.</summary>
    private bool IsReportAwaited => state.Current.IsJoint || !HasVote;

    public void Start() => host.StartPeriodicTimer(Timer, HeartbeatDue.Instance, options.HeartbeatInterval);

    /// <summary>Sends heartbeats in every interval while something depends on them, and rarely otherwise.</summary>
    /// <param name="isChanging">Whether this replica drives a membership change.</param>
    public void OnInterval(bool isChanging)
    {
        var isIdleRound = ++_intervals % EpochOptions.IdleHeartbeatIntervals == 0;
        if (isIdleRound || isChanging || DetectsFailures || IsReportAwaited)
        {
            Broadcast(withIdentity: isIdleRound);
        }

        if (options.RemovesUnreachable && HasVote)
        {
            // A voter without this setting sends only idle heartbeats, and could be removed between two of them.
            foreach (var voter in state.Current.Voters)
            {
                if (liveness.IsSilentFor(voter, options.UnreachableAfter / 2))
                {
                    Query(voter);
                }
            }
        }

        if (isIdleRound && HasVote)
        {
            // A configured replica that is no member may bootstrap another cluster from an outdated configuration file.
            // It has no other way to learn of this one.
            foreach (var other in configured.Except(state.Current.Members))
            {
                Send(other, withIdentity: true);
            }
        }
    }

    /// <summary>
    /// Sends a heartbeat to all members. A replica without a vote always adds its identity, because a vote is given to
    /// the journal that it reports.
    /// </summary>
    public void Broadcast(bool withIdentity)
    {
        peers.Note(state.Self, ReportedNumber, state.IsSynced, host.Now);
        echoes.BeginRound();
        foreach (var member in state.Current.Members)
        {
            Send(member, withIdentity || !HasVote);
        }
    }

    public void Send(ReplicaId to, bool withIdentity) => Send(to, withIdentity, wantsReply: false);

    /// <summary>Sends a heartbeat that asks the peer for its own heartbeat and identity.</summary>
    public void Query(ReplicaId peer) => Send(peer, withIdentity: true, wantsReply: true);

    /// <summary>Sends the newest epoch to a peer that is behind, or asks a peer that is ahead for its epoch.</summary>
    /// <remarks>
    /// Both are rate-limited where two replicas could otherwise answer each other without end. That happens if both
    /// know an epoch that their slow disks have not stored yet. It also happens to a replaced journal, which reports
    /// epoch 0 while its envelopes carry its last epoch, so that a peer of another cluster takes it to be ahead.
    /// </remarks>
    public void Reconcile(ReplicaId peer, long number)
    {
        if (number < state.Number)
        {
            if (TryNotify(peer, state.Current.Number))
            {
                host.Send(peer, new EpochNotice(state.Self, state.Current));
            }
        }
        else if (number > state.Number)
        {
            var isReplacedJournal = state.IsNew && state.Held is not null;
            if (!isReplacedJournal || TryNotify(peer, 0))
            {
                host.Send(peer, new EpochHeartbeat(state.Self, ReportedNumber, state.IsSynced));
            }
        }
    }

    /// <summary>Used only for the status. It tolerates the loss of one idle heartbeat.</summary>
    public bool WasHeardRecently(ReplicaId voter) => voter == state.Self
        || peers.IsHeardSince(voter, host.Now - options.MaxSilence);

    private bool IsChangedSince(Epoch durable)
    {
        var current = state.Current;
        var changesQuorums = durable.IsJoint || current.IsJoint || !durable.Voters.SequenceEqual(current.Voters);
        return changesQuorums || durable.Generation != current.Generation;
    }

    private bool TryNotify(ReplicaId peer, long number) =>
        peers.TryNotify(peer, number, host.Now, options.HeartbeatInterval / NoticesPerInterval);

    private void Send(ReplicaId to, bool withIdentity, bool wantsReply)
    {
        if (options.HasInSyncSet && state.IsRepairing)
        {
            host.Send(to, new EpochRepairing(state.Self));
        }

        host.Send(
            to, new EpochHeartbeat(state.Self, ReportedNumber, state.IsSynced) { Missed = liveness.Unreachable() });

        // Without echoes, a replica that cannot store writes is dropped from the in-sync set.
        if (options.HasInSyncSet && !isDiskStalled())
        {
            host.Send(to, echoes.EchoTo(to));
        }

        if (journal.IsDurable && withIdentity)
        {
            if (foreignPeers.Contains(to))
            {
                host.Send(to, journal.Summary());
            }

            if (options.SupportedLevel > (HasVote ? state.Current.Level : 0))
            {
                host.Send(to, new LevelSupported(state.Self, (byte)options.SupportedLevel));
            }

            host.Send(to, journal.Identity() with { Asks = wantsReply });
        }
    }

    public sealed record HeartbeatDue : INoSerializationVerificationNeeded
    {
        public static readonly HeartbeatDue Instance = new();
    }
}
