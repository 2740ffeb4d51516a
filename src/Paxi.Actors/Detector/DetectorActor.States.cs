using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Detector;

// What the detector does at present: nothing, watch for a leader, stand for election, or lead.
public sealed partial class DetectorActor
{
    private abstract class State
    {
        public abstract string Name { get; }
    }

    private sealed class Idle : State
    {
        public override string Name => "idle";
    }

    private sealed class Watching : State
    {
        private VoteSet _agreedBefore;

        public override string Name => Agreed.IsEmpty ? "watching" : "polling";

        /// <summary>Who has said since the present poll began that it misses the leader; empty when there is none.</summary>
        public VoteSet Agreed { get; private set; }

        /// <summary>
        /// The same, and since the poll before began. Polls follow one another faster than answers come over a long link; a
        /// member that is there answers each of them.
        /// </summary>
        public VoteSet AgreedLately => Agreed.Union(_agreedBefore);

        public void BeginPoll(int self) => (_agreedBefore, Agreed) = (Agreed, VoteSet.Empty.With(self));

        public void EndPoll() => (_agreedBefore, Agreed) = (VoteSet.Empty, VoteSet.Empty);

        public void Take(int member, bool agrees)
        {
            if (agrees)
            {
                Agreed = Agreed.With(member);
            }
            else
            {
                (_agreedBefore, Agreed) = (_agreedBefore.Without(member), Agreed.Without(member));
            }
        }

        /// <summary>It has given way to another's poll since it last heard a leader.</summary>
        public bool HasYielded { get; set; }
    }

    private sealed class Campaigning : State
    {
        public override string Name => "campaigning";
    }

    private sealed class Beating(Ballot ballot, TimeSpan since, int members) : State
    {
        /// <summary>On a saturated link, an acknowledgement may be hundreds of heartbeats late.</summary>
        private readonly SentTimes _sent = new(remembered: 512);
        private readonly TimeSpan[] _acknowledged = CreateTimes(members, since);
        private VoteSet _answering;

        public override string Name => "beating";

        public Ballot Ballot { get; } = ballot;

        /// <summary>When the leadership began.</summary>
        public TimeSpan BeganAt { get; } = since;

        /// <summary>Who has acknowledged lately, as the listener was told last.</summary>
        public VoteSet Contact { get; set; }

        /// <summary>The round trip that the listener was told last.</summary>
        public TimeSpan RoundTrip { get; set; }

        /// <summary>When the last heartbeat left that a phase-2 quorum has acknowledged, from when a lease counts; the leadership's start before there is one.</summary>
        public TimeSpan StoodByAt { get; set; } = since;

        /// <summary>Puts down when the next heartbeat leaves; returns its number, from 1.</summary>
        public long Sent(TimeSpan now) => _sent.Add(now);

        /// <summary>False for an answer to a heartbeat that was never sent, or so long ago that it is forgotten.</summary>
        public bool Acknowledged(int member, long number)
        {
            if (!_sent.TryFind(number, out var time))
            {
                return false;
            }

            _answering = _answering.With(member);
            if (time > _acknowledged[member])
            {
                _acknowledged[member] = time;
            }

            return true;
        }

        /// <summary>Who has acknowledged a heartbeat that was sent then or later; not those whose time is still the leadership's start.</summary>
        public VoteSet HeardSince(TimeSpan time, ReplicaContext context) =>
            AliveSince(time, context).Intersect(_answering);

        /// <summary>Includes the members whose link was saturated since then, so a lease must not rely on it.</summary>
        public VoteSet AliveSince(TimeSpan time, ReplicaContext context)
        {
            var set = Since(time);
            foreach (var member in VoteSet.All(_acknowledged.Length).Except(set))
            {
                if (context.Saturation.TimeoutStart(_acknowledged[member], context.Members[member]) >= time)
                {
                    set = set.With(member);
                }
            }

            return set;
        }

        /// <summary>The latest time for which a phase-2 quorum has acknowledged a heartbeat that was sent then or later.</summary>
        public TimeSpan QuorumTime(QuorumSystem quorums)
        {
            var found = BeganAt;
            foreach (var time in _acknowledged)
            {
                // Every member's time is a candidate; at most 64 of them, ten times a second.
                if (time > found && quorums.IsPhase2Quorum(Since(time)))
                {
                    found = time;
                }
            }

            return found;
        }

        private VoteSet Since(TimeSpan time)
        {
            var set = VoteSet.Empty;
            for (var member = 0; member < _acknowledged.Length; member++)
            {
                if (_acknowledged[member] >= time)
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
