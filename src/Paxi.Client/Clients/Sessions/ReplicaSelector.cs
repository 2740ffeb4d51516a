using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// Chooses the replica that a session asks. A session follows the leader if there is one. Otherwise it stays in its
/// <see cref="HomeZone"/>, because objects move to the zone that asks for them, and leaves only if no replica there
/// answers. When one answers a ping again, the session sends it one block as a probe, and returns if that is served.
/// Replicas are named by their index in the settings, and times are ticks of the monotonic clock.
/// </summary>
/// <param name="mode">The read mode of the session.</param>
/// <param name="settings">The replicas and the retry interval.</param>
/// <param name="home">The client's local replicas.</param>
/// <param name="first">The replica to ask first.</param>
internal sealed class ReplicaSelector(ReadMode mode, ClientSettings settings, HomeZone home, int first)
{
    /// <summary>Retry intervals between two probes. A probe that fails delays its commands by one or two.</summary>
    private const int IntervalsBetweenProbes = 8;

    private const int None = -1;

    /// <summary>The local replica that served the session last. All other local ones are tried after it.</summary>
    private int _lastLocal;

    /// <summary>When the session last left its zone or probed it. Earlier answers to pings do not count.</summary>
    private long _triedAt = long.MinValue;

    /// <summary>When the session last left its zone.</summary>
    private long _leftAt = long.MinValue;

    /// <summary>The earliest time of the next probe.</summary>
    private long _probeAt;

    /// <summary>The request of the latest probe, until it is served.</summary>
    private long _probeRequest = None;

    /// <summary>The replica of the latest probe. The next one goes to another, if another answers pings.</summary>
    private int _probeTarget = None;

    /// <summary>The target at the last answer, until a target is abandoned.</summary>
    private int _answeredBy = None;

    /// <summary>The <see cref="HomeZone.Current"/> that this session has seen last.</summary>
    private int? _joinedReplica;

    /// <summary>The replica that the latest reply has named.</summary>
    private ReplicaId? _hint;

    /// <summary>The last replica that has served the only attempt of a command since the retries moved on.</summary>
    private int _servedBy = None;

    /// <summary>Until then, replies may still come from the previous target, and their hints would lead back.</summary>
    private long _settledAt = long.MinValue;

    /// <summary>
    /// Whether a reply has shown that the protocol has no common log and no leader. A client that has only addresses
    /// cannot know that from its settings.
    /// </summary>
    public bool HasNoLeader { get; private set; }

    public HomeZone Home => home;

    /// <summary>The replica that gets new commands and refused ones.</summary>
    public int Target { get; private set; } = first;

    /// <summary>
    /// The replica that gets unanswered commands. It may differ from a target that still answers others.
    /// </summary>
    public int RetryTarget { get; private set; } = first;

    /// <summary>Whether the session prefers its zone, and uses a replica of another.</summary>
    public bool UsesOtherZone => !IsPreferred(Target);

    private bool PrefersHomeZone => settings.Own is not null || HasNoLeader || mode is ReadMode.Any or ReadMode.Quorum;

    /// <summary>Any replica serves the other modes itself, and a watch loses its position when it moves.</summary>
    private bool NeedsProposer => mode is ReadMode.Log or ReadMode.Leader;

    /// <summary>
    /// Whether the other zone has not answered either. The client may be cut off together with its own zone, which was
    /// silent only because the commands in flight have no quorum.
    /// </summary>
    private bool MayBeCutOff => HasNoLeader && UsesOtherZone && _answeredBy != Target;

    public bool IsProbe(long request) => request == _probeRequest;

    /// <summary>Learns from the reply that opened the session whether the protocol has a leader.</summary>
    public void OnOpened(ClientReplies from) => HasNoLeader = from.Slot == 0 && from.Ballot == Ballot.Zero;

    /// <summary>Follows the hint of a reply.</summary>
    public void OnAnswer(ClientReplies from, long now)
    {
        // A session for leader reads is never opened. The answer of an object's owner has the object's slot, but no
        // position in a common log.
        HasNoLeader |= mode == ReadMode.Leader && from is { Slot: > 0, Executed: 0 };
        _hint = from.Leader;
        if (HasNoLeader && now < _settledAt)
        {
            return;
        }

        var previousTarget = Target;
        Follow(from.Leader, now);
        if (Target != previousTarget)
        {
            _settledAt = now + settings.RetryInterval.Ticks;
        }
    }

    /// <summary>
    /// Moves to the local replica to which another session has moved. Objects follow the writes, so reads at any other
    /// replica would be forwarded.
    /// </summary>
    public void JoinOtherSessions(long now)
    {
        if (NeedsProposer && home.Current is { } current && current != _joinedReplica && !UsesOtherZone)
        {
            _joinedReplica = Target = RetryTarget = _lastLocal = current;
            _settledAt = now + settings.RetryInterval.Ticks;
        }
    }

    /// <summary>Only a protocol without a leader has quorums that depend on the key.</summary>
    public void OnQuorumNotice() => HasNoLeader = true;

    /// <summary>Continues at the replica that has served another session of the same read mode.</summary>
    public void ContinueFrom(ReplicaSelector other, long now)
    {
        (HasNoLeader, _lastLocal) = (other.HasNoLeader, other._lastLocal);
        MoveTo(other._answeredBy == other.Target ? other.Target : _lastLocal, now);
        (RetryTarget, _answeredBy) = (Target, Target);
    }

    /// <summary>The selector for another list of replicas. If the target is not local, it probes its zone.</summary>
    public ReplicaSelector For(ClientSettings changed, HomeZone zone, int target) =>
        new(mode, changed, zone, target) { HasNoLeader = HasNoLeader };

    /// <summary>Follows a leader hint. A session that prefers its zone follows hints only within it.</summary>
    public void Follow(ReplicaId leader, long now)
    {
        var index = settings.Replicas.IndexOf(leader);
        if (index >= 0 && IsPreferred(index) && !UsesOtherZone && MayFollow(index, now))
        {
            Target = index;
        }
    }

    /// <summary>After an answer, the next failure tries the other local replicas before it leaves the zone.</summary>
    /// <param name="isIdle">Whether no command is in flight any more.</param>
    public void OnReplies(bool isIdle)
    {
        _answeredBy = Target;
        if (PrefersHomeZone && !UsesOtherZone && (Target != _lastLocal || isIdle))
        {
            if (NeedsProposer && Target != _lastLocal)
            {
                home.Current = _joinedReplica = Target;
            }

            (_lastLocal, RetryTarget) = (Target, Target);
        }
    }

    /// <summary>Follows the refusal's hint, or tries the next replica if this one knows no other leader.</summary>
    public void OnRefusal(ClientRefusal refusal, long now)
    {
        var previousTarget = Target;
        if (refusal.Leader is { } leader)
        {
            Follow(leader, now);
        }

        if (refusal.Reason == RefusalReason.NoLeader && Target == previousTarget)
        {
            MoveTo(NextReachable(Target, now), now);
        }
    }

    public void OnDisconnected(int replica, long now)
    {
        home.Silent.Suspect(replica);
        if (Target == replica)
        {
            SwitchTo(NextReachable(replica, now), now);
        }
    }

    public void SwitchTo(int replica, long now)
    {
        MoveTo(replica, now);
        RetryTarget = Target;
    }

    /// <summary>
    /// The replica for the commands that an answered trial has shown to be lost. The answer may be that to the first
    /// attempt, so the replica that got the trial is only the last choice.
    /// </summary>
    public int Replacement(int lostAt, long now)
    {
        // With one log, a replica that serves some commands serves all.
        if (!HasNoLeader && _servedBy != None)
        {
            return _servedBy;
        }

        // Without a leader, a reply names its sender. A leader may be alive although this client cannot reach it.
        var named = _hint is { } hint ? settings.Replicas.IndexOf(hint) : None;
        return named != None && (HasNoLeader || named != lostAt) && MayFollow(named, now) ? named : RetryTarget;
    }

    /// <summary>Suspects the target, and moves retries to the next other replica.</summary>
    public void RotateRetries(long now)
    {
        home.Silent.Suspect(Target);
        _servedBy = None;
        RetryTarget = NextReachable(RetryTarget, now);
        if (RetryTarget == Target)
        {
            RetryTarget = NextReachable(Target, now);
        }
    }

    public bool IsTargetUnreachable(long now) => home.Silent.CheckUnreachable(Target, now);

    /// <summary>Replaces a silent target with the replica that gets the retries.</summary>
    public void AbandonTarget(long now)
    {
        if (UsesOtherZone && _answeredBy == Target && home.FindReachable(_probeTarget, _triedAt) is { } local)
        {
            // Across a partition, the other zones cannot serve the keys that only this zone votes on.
            RetryTarget = _lastLocal = local;
        }

        _answeredBy = None;
        OnUnanswered(now);
        MoveTo(RetryTarget, now);
        if (UsesOtherZone)
        {
            home.Ping(now);
        }
    }

    /// <summary>
    /// If another zone does not answer either, the key may have no quorum while the client's zone still serves other
    /// keys. The next block then probes that zone without the usual pause.
    /// </summary>
    public void OnUnanswered(long now) => _probeAt = UsesOtherZone ? now : _probeAt;

    /// <summary>Asks which local replicas are up, unless a session of this client has done so recently.</summary>
    public void PingHome(long now) => home.Ping(now);

    /// <summary>The local replica to probe now, if a probe is due and one has answered a ping.</summary>
    public int? FindProbeTarget(long now)
    {
        if (MayBeCutOff)
        {
            return home.FindReachableNow(_probeTarget, now);
        }

        return now < _probeAt ? null : home.FindReachable(_probeTarget, _triedAt);
    }

    public void StartProbe(int replica, long request, long now)
    {
        (_triedAt, _probeAt) = (now, now + (IntervalsBetweenProbes * settings.RetryInterval.Ticks));
        (_probeRequest, _probeTarget) = (request, replica);
    }

    /// <summary>Returns to the probed replica if the result shows that it has served the probe.</summary>
    public void OnResult(long request, CommandStatus status)
    {
        // In the log, an error proves nothing, because a replica that cannot commit can still refuse. Outside the log
        // any result counts, because even a healthy replica refuses a watch position from another replica's feed.
        var isServed = mode != ReadMode.Log || status is CommandStatus.Done or CommandStatus.Continue;
        if (IsProbe(request) && isServed && UsesOtherZone)
        {
            (Target, RetryTarget, _probeRequest) = (_probeTarget, _probeTarget, None);
        }
    }

    /// <summary>
    /// Notes that a replica has served the only attempt of a command. A session that may be cut off sends every new
    /// block as a probe, and returns when any of them is served.
    /// </summary>
    public void OnServed(int replica, long sentAt)
    {
        _servedBy = replica;
        home.Silent.OnAnswered(replica);
        if (MayBeCutOff && IsPreferred(replica) && sentAt >= _leftAt)
        {
            (Target, RetryTarget, _probeRequest) = (replica, replica, None);
        }
    }

    /// <summary>
    /// Returns to a local replica that has committed a write, if it has sent the reply itself or has answered a ping
    /// since the session left. It was only slow, and new commands in another zone would move their keys there.
    /// </summary>
    public void OnCommitted(ClientReplies reply)
    {
        if (!HasNoLeader || !UsesOtherZone)
        {
            return;
        }

        var owner = reply.Ballot.Owner;
        var replica = settings.Replicas.IndexOf(owner);
        if (replica >= 0 && IsPreferred(replica) && (reply.Leader == owner || home.AnsweredAt(replica) > _leftAt))
        {
            (Target, RetryTarget, _probeRequest) = (replica, replica, None);
        }
    }

    private bool IsPreferred(int replica) => !PrefersHomeZone || home.Contains(replica);

    /// <summary>Without a leader, a reply names its sender, which is therefore reachable.</summary>
    private bool MayFollow(int named, long now) => HasNoLeader || !home.Silent.CheckSuspected(named, now);

    /// <summary>The next replica that is not known to be unreachable, or else simply the next.</summary>
    private int NextReachable(int replica, long now)
    {
        var next = Successor(replica);
        for (var left = settings.Replicas.Length - 1; left > 0; left--, next = Successor(next))
        {
            if (!home.Silent.CheckUnreachable(next, now))
            {
                return next;
            }
        }

        return Successor(replica);
    }

    private int Successor(int replica) =>
        PrefersHomeZone ? home.After(replica, _lastLocal) : (replica + 1) % settings.Replicas.Length;

    private void MoveTo(int replica, long now)
    {
        if (!UsesOtherZone && !IsPreferred(replica))
        {
            _leftAt = now;
            (_triedAt, _probeAt) = (now, Math.Max(_probeAt, now + settings.RetryInterval.Ticks));
        }

        Target = replica;
        _settledAt = long.MinValue;
    }
}
