using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Detector;

/// <summary>What the failure detector is doing. <see cref="DetectorActor"/> lists the transitions.</summary>
internal abstract class DetectorState
{
    /// <summary>The name that the status shows.</summary>
    public abstract string Name { get; }

    /// <summary>The roles have not started, or this replica is not a voter.</summary>
    public sealed class Idle : DetectorState
    {
        public override string Name => "idle";
    }

    /// <summary>The replica follows a leader, or misses one and polls the others (the pre-vote).</summary>
    public sealed class Watching : DetectorState
    {
        private VoteSet _agreedInPreviousPoll;

        public override string Name => Agreed.IsEmpty ? "watching" : "polling";

        /// <summary>The members that have missed the leader since this poll began; empty if none is running.</summary>
        public VoteSet Agreed { get; private set; }

        /// <summary>
        /// The members that have missed the leader since the previous poll began. On a slow link, the next poll begins
        /// before the answers arrive.
        /// </summary>
        public VoteSet AgreedRecently => Agreed.Union(_agreedInPreviousPoll);

        public void BeginPoll(int self) => (_agreedInPreviousPoll, Agreed) = (Agreed, VoteSet.Empty.With(self));

        public void EndPoll() => (_agreedInPreviousPoll, Agreed) = (VoteSet.Empty, VoteSet.Empty);

        public void Count(int member, bool agrees)
        {
            if (agrees)
            {
                Agreed = Agreed.With(member);
            }
            else
            {
                (_agreedInPreviousPoll, Agreed) = (_agreedInPreviousPoll.Without(member), Agreed.Without(member));
            }
        }

        /// <summary>Whether it has yielded to another replica's poll since it last heard a leader.</summary>
        public bool HasYielded { get; set; }
    }

    /// <summary>The replica is a candidate. The protocol runs the election and its timeout.</summary>
    public sealed class Campaigning : DetectorState
    {
        public override string Name => "campaigning";
    }

    /// <summary>The replica leads in this ballot. It sends heartbeats and counts the acknowledgements.</summary>
    public sealed class Leading(Ballot ballot, TimeSpan since, int members) : DetectorState
    {
        /// <summary>On a saturated link, an acknowledgement may be hundreds of heartbeats late.</summary>
        private readonly SentTimes _sent = new(remembered: 512);
        private readonly TimeSpan[] _acknowledgedSentAt = CreateTimes(members, since);

        /// <summary>When the acknowledgements in <see cref="_acknowledgedSentAt"/> arrived.</summary>
        private readonly TimeSpan[] _answeredAt = CreateTimes(members, since);
        private VoteSet _answering;

        public override string Name => "beating";

        public Ballot Ballot { get; } = ballot;

        /// <summary>When the leadership began.</summary>
        public TimeSpan BeganAt { get; } = since;

        /// <summary>The members with a recent acknowledgement, as last reported to the listener.</summary>
        public VoteSet Contact { get; set; }

        /// <summary>The round trip that was last reported to the listener.</summary>
        public TimeSpan RoundTrip { get; set; }

        /// <summary>
        /// When the last heartbeat was sent that a phase-2 quorum has acknowledged, or else when the leadership began.
        /// A lease counts from this time. It never decreases.
        /// </summary>
        public TimeSpan ConfirmedAt { get; set; } = since;

        /// <summary>Records when the next heartbeat is sent, and returns its number. The first has number 1.</summary>
        public long AddHeartbeat(TimeSpan now) => _sent.Add(now);

        /// <summary>False if the heartbeat was never sent, or so long ago that it is forgotten.</summary>
        public bool TryAcknowledge(int member, long number, TimeSpan now)
        {
            if (!_sent.TryFind(number, out var time))
            {
                return false;
            }

            _answering = _answering.With(member);
            if (time > _acknowledgedSentAt[member])
            {
                (_acknowledgedSentAt[member], _answeredAt[member]) = (time, now);
            }

            return true;
        }

        /// <summary>The members that have acknowledged a heartbeat that was sent at this time or later.</summary>
        public VoteSet HeardSince(TimeSpan time, ReplicaContext context) =>
            SinceOrSaturated(_acknowledgedSentAt, time, context).Intersect(_answering);

        /// <summary>
        /// The members from which a new acknowledgement has arrived since this time, or whose link was saturated since
        /// then. Neither grants anything, so a lease must not rely on this set.
        /// </summary>
        public VoteSet AliveSince(TimeSpan time, ReplicaContext context) =>
            SinceOrSaturated(_answeredAt, time, context);

        /// <summary>The latest time since which a phase-2 quorum has acknowledged heartbeats.</summary>
        public TimeSpan QuorumTime(QuorumSystem quorums)
        {
            var found = BeganAt;
            foreach (var time in _acknowledgedSentAt)
            {
                // Every member's time is a candidate; at most 64 of them, ten times a second.
                if (time > found && quorums.IsPhase2Quorum(AcknowledgedSince(time)))
                {
                    found = time;
                }
            }

            return found;
        }

        private VoteSet AcknowledgedSince(TimeSpan time)
        {
            var set = VoteSet.Empty;
            for (var member = 0; member < _acknowledgedSentAt.Length; member++)
            {
                if (_acknowledgedSentAt[member] >= time)
                {
                    set = set.With(member);
                }
            }

            return set;
        }

        private static VoteSet SinceOrSaturated(TimeSpan[] times, TimeSpan time, ReplicaContext context)
        {
            var set = VoteSet.Empty;
            for (var member = 0; member < times.Length; member++)
            {
                if (context.Saturation.TimeoutStart(times[member], context.Members[member]) >= time)
                {
                    set = set.With(member);
                }
            }

            return set;
        }

        private static TimeSpan[] CreateTimes(int members, TimeSpan since)
        {
            var times = new TimeSpan[members];
            Array.Fill(times, since);
            return times;
        }
    }
}
