using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Dynamo;

/// <summary>The role of a replica. This part answers the others by what is on its disk, and stores for them.</summary>
internal sealed partial class DynamoActor : RoleActor
{
    /// <summary>In the answers to one <see cref="Fetch"/>; the rest is asked for again.</summary>
    private const long MaxFetchedBytes = 8 << 20;

    /// <summary>Waiting for the disk. Coordinators go on without the slowest, so only this holds them back.</summary>
    private const long MaxUnsyncedBytes = 64 << 20;

    private readonly ReplicaContext _context;
    private readonly DynamoOptions _options;
    private readonly Placement _placement;
    private readonly RowTable _table;
    private readonly Peers _peers;
    private readonly Outbox _fetched;
    private long _unsyncedBytes;
    private long _ticksWithoutSync;

    public DynamoActor(ReplicaContext context, DynamoOptions options)
    {
        (_context, _options, _placement, _peers) = (context, options, new(context, options), new(context));
        context.Observer.Spreads(context.Self, new Spread(options.N, options.W, OwnersOf));
        _table = new RowTable(context, _placement, options.MaxHintBytes);
        context.CountTowardsQuota(() => _table.Bytes);
        _objects = new OverwrittenObjects((IObjectStateMachine)context.StateMachine());
        _desk = new RequestDesk(context, options.MaxWaiting, MaxRequestBytes);
        _rounds = new RoundTable(context, this, DynamoProtocol.Registers, options.RetransmitInterval, DynamoOptions.Patience);
        _stores = new Outbox(context.Links, options.MaxBatchBytes, entries => new Store(context.Self, entries));
        _fetches = new Outbox(context.Links, options.MaxBatchBytes, entries => new Fetch(context.Self, entries));
        _fetched = new Outbox(context.Links, options.MaxBatchBytes, entries => new Fetched(context.Self, entries));

        // Neither answers nor writers from before a crash must be taken for those of this start.
        var random = context.Random(DynamoProtocol.Registers);
        (_lastRequest, _lastWriter) = (random.NextInt64(1L << 48), (uint)random.NextInt64(1L << 32));
        _turn = Math.Max(0, _placement.Self);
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
            case DynamoMessage when _ticksWithoutSync > Peers.TicksToGiveUp:
                // Its disk hangs, and only silence makes the others take a stand-in.
                break;
            case DynamoMessage question:
                OnQuestion(question);
                break;
            case Persisted { Token: Syncing synced }:
                (_unsyncedBytes, _ticksWithoutSync) = (_unsyncedBytes - synced.Bytes, 0);
                _table.Apply(synced.Changes);
                synced.Then?.Invoke();
                break;
            case Propose propose:
                Take(propose.Batch, propose);
                break;
            case ReadRequests reads:
                Take(reads.Batch, null);
                break;
            case Tick:
                _ticksWithoutSync += _unsyncedBytes > 0 ? 1 : 0;
                _peers.Tick();
                RepeatRequests();
                FollowChange();
                break;
            case RepairDue:
                Repair();
                break;
            case RoundsDue:
                RepeatPushes();
                break;
            case RolesStarted:
                Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.SuspectAfter / Peers.TicksToSuspect);
                Timers.StartPeriodicTimer(nameof(RepairDue), new RepairDue(), _options.RepairInterval);
                FollowChange();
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

        _stores.Send();
        _fetches.Send();
        _desk.Send();
    }

    private static long[] PlacesOf<T>(IReadOnlyList<T> asked, Func<T, bool> lacks) =>
        [.. asked.Index().Where(one => lacks(one.Item)).Select(static one => (long)one.Index)];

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
                OnStored(stored, member);
                break;
            case Fetched fetched:
                OnFetched(fetched, member);
                break;
            case Lacks lacks:
                OnLacks(lacks, member);
                break;
            case Pong { HasHandedOver: true }:
                _handedOver = _handedOver.With(member);
                break;
        }
    }

    private void OnQuestion(DynamoMessage question)
    {
        var (self, from) = (_context.Self, question.From);
        switch (question)
        {
            case Store store when _unsyncedBytes < MaxUnsyncedBytes:
                OnStore(store);
                break;
            case Transfer transfer when _unsyncedBytes < MaxUnsyncedBytes:
                var changes = new Changes();
                var refused = new Lacks(self, transfer.Round, PlacesOf(transfer.Entries, entry => !TryMerge(entry, changes)));
                Sync(changes, refused.SizeHint, () => _context.Links.Send(from, refused));
                break;
            case Fetch fetch:
                OnFetch(fetch);
                break;
            case Compare compare:
                var nodes = PlacesOf(compare.Branches, branch => _table.Trees.DigestOf(branch.Node) != branch.Digest);
                _context.Links.Send(from, new Lacks(self, compare.Round, nodes));
                break;
            case Offer offer:
                var rows = PlacesOf(offer.Entries, entry => _table.Durable(entry.Object).Digest != entry.Digest);
                _context.Links.Send(from, new Lacks(self, offer.Round, rows));
                break;
            case Ping:
                _context.Links.Send(from, new Pong(self, _handedOver.Contains(_placement.Self)));
                break;
        }
    }

    private bool TryMerge(Entry entry, Changes changes) => entry.Versions is { } versions
        && changes.Bytes < MaxUnsyncedBytes && _table.TryMerge(entry.Object, versions, changes);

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

        // Also when nothing is new: what made it old may not be synced yet.
        var stored = new Stored(_context.Self, requests);
        Sync(changes, stored.SizeHint, requests.Count == 0 ? null : () => _context.Links.Send(from, stored));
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
                _fetched.Add(fetch.From, answer);
            }
        }

        _fetched.Send();
    }

    /// <param name="answerBytes">Of what waits with them.</param>
    /// <param name="then">Done when they, and all before them, are durable.</param>
    private void Sync(Changes changes, int answerBytes = 0, Action? then = null)
    {
        _unsyncedBytes += changes.Bytes + answerBytes;
        _context.Journal.Tell(new Persist(changes.Writes, new Syncing(changes, changes.Bytes + answerBytes, then)));
    }

    private ReplicaId[] OwnersOf(string key)
    {
        var owners = _placement.Owners(Ring.PartitionOf(new ObjectKey(key)));
        return [.. _context.Members.Where((_, member) => owners.Contains(member))];
    }

    protected override RoleStatus Status() => StatusOf(DynamoProtocol.Registers,
        ("objects", _table.Objects), ("deleted", _table.Deleted), ("conflicts", _table.Conflicts),
        ("hints", _table.Hints), ("repaired", _repaired), ("transferred", _transferred),
        ("requests", _desk.Open), ("suspected", _context.Quorums.Show(_peers.Suspected)));

    internal sealed record Syncing(Changes Changes, long Bytes, Action? Then);

    private sealed record RepairDue : INoSerializationVerificationNeeded;
}
