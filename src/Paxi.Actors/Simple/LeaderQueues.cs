using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Simple;

/// <summary>The clients' writes and reads that wait at a leader. Both queues are bounded.</summary>
internal sealed class LeaderQueues(ReplicaContext context, SimpleOptions options, ITimeProvider clock)
{
    private readonly WaitingBatches _reads = options.NewQueue();

    /// <summary>The reads that the protocol was told about and has not answered yet.</summary>
    private readonly List<Batch> _confirming = [];

    public WaitingBatches Proposals { get; } = options.NewQueue();

    /// <summary>The leader that the gateway was told about last, with its term; zero for none.</summary>
    public Ballot Leader { get; private set; }

    public bool CanBeginReads => !_reads.IsEmpty && _confirming.Count == 0;

    private IActorRef Gateway => field ??= context.Role(KernelRoles.Gateway);

    private ReplicaId? LeaderId => Leader.IsZero ? null : Leader.Owner;

    /// <summary>Tells the gateway about a new leader or term, and returns all queued requests to it.</summary>
    public void ChangeLeader(Ballot leader)
    {
        Leader = leader;
        Gateway.Tell(new LeaderChanged(LeaderId, leader));
        TakeReads();
        _confirming.ForEach(reads => Refuse(reads, RefusalReason.NoLeader));
        _confirming.Clear();
        while (!Proposals.IsEmpty)
        {
            Refuse(Proposals.Take(), RefusalReason.NoLeader);
        }
    }

    public void AddProposal(Batch batch) => Add(Proposals, batch);

    public void AddReads(ReadRequests reads)
    {
        if (reads.Mode == ReadMode.Any)
        {
            Read(reads.Batch, 0);
        }
        else
        {
            Add(_reads, reads.Batch);
        }
    }

    /// <summary>Starts a confirmation round for the queued reads. Later reads wait for the next round.</summary>
    public void TakeReads()
    {
        while (!_reads.IsEmpty)
        {
            _confirming.Add(_reads.Take());
        }
    }

    public void AnswerReads(long slot)
    {
        _confirming.ForEach(reads => Read(reads, slot));
        _confirming.Clear();
    }

    public void ProposeReads()
    {
        _confirming.ForEach(AddProposal);
        _confirming.Clear();
    }

    private void Add(WaitingBatches queue, Batch batch)
    {
        if (LeaderId != context.Self)
        {
            Refuse(batch, RefusalReason.NoLeader);
        }
        else if (!queue.TryAdd(batch, clock.MonotonicClock))
        {
            Refuse(batch, RefusalReason.Overloaded);
        }
    }

    private void Read(Batch reads, long slot) => context.Role(options.Log.Roles.Learner)
        .Tell(new ReadAt(reads, slot, clock.MonotonicClock + (4 * options.ElectionTimeout)));

    private void Refuse(Batch batch, RefusalReason reason) =>
        Gateway.Tell(new ProposalRefused(batch, reason, LeaderId));
}
