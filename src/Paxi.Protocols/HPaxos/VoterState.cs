using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.HPaxos;

/// <summary>A voter's part in its promised ballot. <see cref="VoterActor"/> lists the transitions.</summary>
internal abstract class VoterState
{
    private VoterState()
    {
    }

    /// <summary>The ballot is another replica's, or has ended.</summary>
    public sealed class Follower : VoterState
    {
        public static readonly Follower Instance = new();
    }

    /// <summary>Phase 1 of an own ballot is running.</summary>
    public sealed class Candidate(long firstSlot) : VoterState
    {
        /// <summary>The votes that the promises have reported so far.</summary>
        public ReportedVotes Reported { get; } = new(firstSlot);
    }

    /// <summary>Phase 1 is won. The replica proposes until it opens a fast round, and then monitors it.</summary>
    /// <param name="reported">The votes that phase 1 has collected.</param>
    public sealed class Coordinator(ReplicaContext context, Phase2 slots, ReportedVotes reported) : VoterState
    {
        /// <summary>The open slot that holds up the log, and since when; slot 0 if none does.</summary>
        private (long Slot, TimeSpan Since) _awaited;

        /// <summary>The classic slots, which the coordinator fills and a majority decides.</summary>
        public Phase2 Slots => slots;

        /// <summary>The number of members that have acknowledged a recent heartbeat.</summary>
        public int Contact { get; set; }

        /// <summary>The batch that the next slot must get while <see cref="Phase2.HasSlotsToRecover"/>.</summary>
        public Batch NextRecovered => reported.Choose(slots.Last + 1);

        /// <summary>Gives the batch the next classic slot, and sends phase 2a to the other replicas.</summary>
        /// <returns>The slot.</returns>
        public long Propose(Batch batch, TimeSpan now)
        {
            var slot = slots.Propose(batch, asked: null, now);
            reported.DropTo(slot);
            context.Links.Broadcast(new Accept(context.Self, slots.Ballot, slot, slots.Decided, batch));
            return slot;
        }

        /// <summary>Retransmits each proposal older than the timeout to the members that have not voted.</summary>
        public void Retransmit(TimeSpan timeout, TimeSpan now)
        {
            var others = VoteSet.All(context.Members.Length).Without(context.Quorums.IndexOf(context.Self));
            var before = now - timeout;
            for (var slot = 0L; slots.TryFindOverdue(slot + 1, before, now, out slot, out var batch, out var votes);)
            {
                var accept = new Accept(context.Self, slots.Ballot, slot, slots.CommitFor(slot), batch);
                foreach (var member in others.Except(votes))
                {
                    context.Links.Send(context.Members[member], accept);
                }
            }
        }

        /// <summary>Records which open slot holds up the log, or with 0 that none does.</summary>
        public void Await(long slot, TimeSpan now)
        {
            if (slot != _awaited.Slot)
            {
                _awaited = (slot, now);
            }
        }

        /// <summary>Whether this open slot has held up the log for that long.</summary>
        public bool IsStalledAt(long slot, TimeSpan timeout, TimeSpan now) =>
            slot == _awaited.Slot && now - context.Saturation.TimeoutStart(_awaited.Since) >= timeout;
    }
}
