using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// A storage node. This class answers other nodes from the durable rows, and stores what they send. The paper's other
/// components run in the same mailbox, and each describes its own states:
/// <list type="bullet">
/// <item><see cref="RequestCoordinator"/>: get and put, and data versioning (sections 4.4 and 4.5);</item>
/// <item><see cref="SloppyQuorums"/>: R and W answers, and read repair (sections 4.5, 4.6 and 5);</item>
/// <item><see cref="ReplicaSynchronizer"/>: hinted handoff and anti-entropy (sections 4.6 and 4.7);</item>
/// <item><see cref="Peers"/>: failure detection (section 4.8.3);</item>
/// <item><see cref="RingChange"/>: adding and removing nodes (section 4.9).</item>
/// </list>
/// The node itself has three states, which follow its <see cref="WriteQueue"/>:
/// <code>
/// Serving            --too many bytes wait for the disk--> Full: ignores Store and Transfer, until enough are durable
/// Serving or Full    --no write finishes for too long----> Stalled: answers no node, until a write finishes
/// </code>
/// </summary>
internal sealed class DynamoActor : RoleActor
{
    /// <summary>The most bytes in the answers to one <see cref="Fetch"/>. The sender asks again for the rest.</summary>
    private const long MaxFetchedBytes = 8 << 20;

    private readonly ReplicaContext _context;
    private readonly DynamoOptions _options;
    private readonly Placement _placement;
    private readonly RowTable _table;
    private readonly WriteQueue _writes;
    private readonly Peers _peers;
    private readonly RequestCoordinator _coordinator;
    private readonly ReplicaSynchronizer _synchronizer;
    private readonly RingChange _ringChange;
    private readonly Outbox _fetchReplies;

    public DynamoActor(ReplicaContext context, DynamoOptions options)
    {
        (_context, _options, _placement, _peers) = (context, options, new(context, options), new(context));
        context.Observer.Spreads(context.Self, new Spread(options.N, options.W, OwnersOf));
        _table = new RowTable(context, _placement, options.MaxHintBytes);
        context.CountTowardsQuota(() => _table.Bytes);
        _writes = new WriteQueue(context.Journal, _table);
        _coordinator = new RequestCoordinator(
            context, options, _placement, _table, _writes, _peers, Context.System.Clock());
        _synchronizer = new ReplicaSynchronizer(context, options, _placement, _table, _writes, _peers, this);
        _ringChange = new RingChange(context, options, _placement, _table, _peers, _synchronizer);
        _fetchReplies = new Outbox(context.Links, options.MaxBatchBytes, entries => new Fetched(context.Self, entries));
    }

    public static Props Props(ReplicaContext context, DynamoOptions options) =>
        Akka.Actor.Props.Create(() => new DynamoActor(context, options));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Stored or Fetched or Lacks or Pong:
                OnAnswer((DynamoMessage)message);
                break;
            case DynamoMessage when _writes.IsStalled:
                // Only silence makes the other nodes choose a stand-in.
                break;
            case DynamoMessage question:
                OnPeerRequest(question);
                break;
            case Persisted { Token: WriteQueue.Syncing synced }:
                _writes.OnDurable(synced);
                break;
            case Propose propose:
                _coordinator.OnRequests(propose.Batch, propose);
                break;
            case ReadRequests reads:
                _coordinator.OnRequests(reads.Batch, propose: null);
                break;
            case Tick:
                _writes.OnTick();
                _peers.Tick();
                _coordinator.Quorums.OnTick();
                _ringChange.Advance();
                break;
            case RepairDue:
                _synchronizer.BeginRepairs();
                break;
            case RoundsDue:
                _synchronizer.Retransmit();
                break;
            case RolesStarted:
                Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.SuspectAfter / Peers.TicksToSuspect);
                Timers.StartPeriodicTimer(nameof(RepairDue), new RepairDue(), _options.RepairInterval);
                _ringChange.Advance();
                break;
            case KeysQuery keys:
                // Any replica may stand in for the owners of a key.
                keys.Add(_table.Keys);
                keys.Needs(QuorumSystem.Flexible(_context.Members, _context.Members.Length, 1));
                keys.PassOn(Sender);
                break;
            case OwnerQuery query:
                var first = _placement.New(Ring.PartitionOf(query.Object)).Members[0];
                Sender.Tell(new OwnerAnswer(_context.Members[first], Ballot.Zero));
                break;
            default:
                Unhandled(message);
                break;
        }

        _coordinator.Flush();
    }

    private void OnAnswer(DynamoMessage answer)
    {
        var member = _context.Quorums.IndexOf(answer.From);
        if (member < 0)
        {
            return;
        }

        _peers.Answered(member);
        switch (answer)
        {
            case Stored stored:
                _coordinator.Quorums.OnStored(stored, member);
                break;
            case Fetched fetched:
                _coordinator.Quorums.OnFetched(fetched, member);
                break;
            case Lacks lacks:
                _synchronizer.OnLacks(lacks);
                break;
            case Pong { HasHandedOver: true }:
                _ringChange.OnHandedOver(member);
                break;
        }
    }

    private void OnPeerRequest(DynamoMessage question)
    {
        var (self, from) = (_context.Self, question.From);
        switch (question)
        {
            case Store store when !_writes.IsFull:
                OnStore(store);
                break;
            case Fetch fetch:
                OnFetch(fetch);
                break;
            case Compare compare:
                var nodes = IndexesOf(compare.Branches, branch => _table.Trees.DigestOf(branch.Node) != branch.Digest);
                _context.Links.Send(from, new Lacks(self, compare.Round, nodes));
                break;
            case Offer offer:
                var rows = IndexesOf(offer.Entries, entry => _table.Durable(entry.Object).Digest != entry.Digest);
                _context.Links.Send(from, new Lacks(self, offer.Round, rows));
                break;
            case Transfer transfer when !_writes.IsFull:
                OnTransfer(transfer);
                break;
            case Ping:
                _context.Links.Send(from, new Pong(self, _ringChange.HasHandedOver));
                break;
        }
    }

    private void OnStore(Store store)
    {
        var (changes, requests, from) = (new Changes(), new List<long>(store.Entries.Count), store.From);
        foreach (var entry in store.Entries)
        {
            if (TryMerge(entry, changes) && entry.Request is { } request)
            {
                requests.Add(request);
            }
        }

        // Even without changes the answer waits for the journal, because a later version may not be durable yet.
        var stored = new Stored(_context.Self, requests);
        _writes.Add(changes, stored.SizeHint, requests.Count == 0 ? null : () => _context.Links.Send(from, stored));
    }

    private void OnFetch(Fetch fetch)
    {
        var bytes = 0L;
        foreach (var asked in fetch.Entries)
        {
            var held = _table.Durable(asked.Object);
            var answer = asked with { Digest = null, Versions = held.Digest == asked.Digest ? null : held };
            if (bytes + answer.Size <= MaxFetchedBytes)
            {
                bytes += answer.Size;
                _fetchReplies.Add(fetch.From, answer);
            }
        }

        _fetchReplies.Send();
    }

    private void OnTransfer(Transfer transfer)
    {
        var (changes, from) = (new Changes(), transfer.From);
        var refused = IndexesOf(transfer.Entries, entry => !TryMerge(entry, changes));
        var answer = new Lacks(_context.Self, transfer.Round, refused);
        _writes.Add(changes, answer.SizeHint, () => _context.Links.Send(from, answer));
    }

    private bool TryMerge(Entry entry, Changes changes) => entry.Versions is { } versions
        && changes.Bytes < WriteQueue.MaxBytes && _table.TryMerge(entry.Object, versions, changes);

    private static long[] IndexesOf<T>(IReadOnlyList<T> items, Func<T, bool> matches) =>
        [.. items.Index().Where(one => matches(one.Item)).Select(static one => (long)one.Index)];

    private ReplicaId[] OwnersOf(string key)
    {
        var owners = _placement.Owners(Ring.PartitionOf(new ObjectKey(key)));
        return [.. _context.Members.Where((_, member) => owners.Contains(member))];
    }

    protected override RoleStatus Status() => StatusOf(DynamoProtocol.Registers,
        (StatusKeys.Objects, _table.Objects),
        ("deleted", _table.Deleted),
        ("conflicts", _table.Conflicts),
        ("hints", _table.Hints),
        ("repaired", _coordinator.Quorums.RepairCount),
        ("transferred", _synchronizer.TransferCount),
        ("requests", _coordinator.OpenRequests),
        ("suspected", _context.Quorums.Show(_peers.Suspected)));

    private sealed record RepairDue : INoSerializationVerificationNeeded;
}
