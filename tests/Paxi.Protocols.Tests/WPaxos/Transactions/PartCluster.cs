using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>What a message says about a key.</summary>
internal enum Topic
{
    Prepare,
    Promise,
    Proposal,

    /// <summary>The answer to a round of proposals. It names no key.</summary>
    Votes,

    /// <summary>An announcement that a slot is decided, or the key's state after that slot.</summary>
    Decision,
    Handover,

    /// <summary>The question whether a slot is covered. The other places of the message are lost with it.</summary>
    Coverage,
}

/// <summary>The part of a message that concerns one key.</summary>
internal readonly record struct KeyMessage(string From, string To, Topic Topic, string Key, long Slot);

/// <summary>
/// A wpaxos cluster, by default of 1.1, 1.2 and 1.3, whose network loses messages key by key. A schedule can therefore
/// treat the parts of a transaction differently, although they share their messages. If only some proposals of a round
/// are lost, they are not retransmitted in that round.
/// </summary>
internal sealed class PartCluster : IDisposable
{
    /// <summary>The settings with which deleted keys are erased soon.</summary>
    public const string EagerSweeps = "store.reclaim-bytes = 1, sessions.result-retention = 1s";

    private readonly Dictionary<string, ReplicaContext> _contexts = [];

    /// <summary>For each acceptor and round, the indexes of the proposals that were sent and that were lost.</summary>
    private readonly Dictionary<(ReplicaId, ulong Start, long Round), (int[] Sent, Refused[] Lost)> _splitRounds = [];

    public PartCluster(ClusterOptions options, IReadOnlyDictionary<string, Plant>? bug = null)
    {
        var protocol = new PlantedProtocol(new PlantedBug("lossy", "", "")
        {
            Checks = [],
            ChangesMembers = true,
            Protocol = WPaxosProtocol.WPaxos,
            Plants = WPaxosProtocol.WPaxos.Roles.ToDictionary(static role => role.Name, _ => (Plant)Lossy),
        });
        Simulated = new SimulatedCluster(protocol, options);
        Simulated.Tolerates = bug is null ? Tolerated.Nothing : Tolerated.Everything;
        Simulated.Lives.Erased += Erased.Add;
        Simulated.Start();
        Pass(2);

        Props Lossy(RoleDefinition role, ReplicaContext context)
        {
            _contexts[$"{context.Self}"] = context;
            var lossy = context with { Links = new LossyLinks(this, context) };
            return bug?.GetValueOrDefault(role.Name)?.Invoke(role, lossy) ?? role.Props(lossy);
        }
    }

    public SimulatedCluster Simulated { get; }

    /// <summary>It also applies to the messages that a replica sends to itself.</summary>
    public Predicate<KeyMessage> IsLost { get; set; } = static _ => false;

    /// <summary>Sees each message before any of it is lost.</summary>
    public Action<IWireMessage> OnSend { get; set; } = static _ => { };

    /// <summary>The keys that sweeps have erased.</summary>
    public List<string> Erased { get; } = [];

    /// <param name="keys">Separated by spaces.</param>
    public static Transact SetAll(string keys, string value) =>
        new([.. keys.Split(' ').Select(key => new Set(key, value))]);

    /// <summary>Writes the key a, which has no room for the receipts of two such transactions.</summary>
    public static Conditional WithLongNames(int number)
    {
        var others = Enumerable.Range(0, 600).Select(index => $"k{number}/{index}".PadRight(1000, '-'));
        return new([], [.. others.Prepend("a").Select(static key => new Actors.Store.Put(key, "1"u8.ToArray()))], []);
    }

    public void Dispose() => Simulated.Dispose();

    public void Pass(double seconds) => Simulated.World.Advance(TimeSpan.FromSeconds(seconds));

    public void Until(Func<bool> condition)
    {
        for (var steps = 0; !condition(); steps++)
        {
            Assert.True(steps < 600, "the condition did not hold within 60 s of virtual time");
            Pass(0.1);
        }
    }

    /// <summary>Whether every running replica reports this many keys with receipts.</summary>
    public bool HasReceipts(int keys) => Simulated.Nodes.Where(static node => node.IsUp).All(node =>
    {
        // A replica's status waits for the answer of a role that a planted bug has replaced.
        RoleStatus? status = null;
        var port = new ReplyPort(node.System, answer => status = (RoleStatus)answer);
        Simulated.World.Adopt();
        _contexts[$"{node.Id}"].Role(WPaxosRoles.Learner).Tell(StatusQuery.Instance, port);
        Simulated.World.Settle();
        return status?.Values.Contains(new("receipts", $"{keys}")) == true;
    });

    public void Heal() => IsLost = static _ => false;

    /// <summary>Executes the command, and waits until its decisions are announced.</summary>
    public void Do(string at, Command command)
    {
        var reply = Simulated.ClientAt(at).Execute(command);
        Assert.True(reply.Outcome == Outcome.Done, reply.Error);
        Pass(0.2);
    }

    /// <summary>Sends a command that cannot complete yet, and waits until it is proposed.</summary>
    /// <returns>A list that receives the reply.</returns>
    public List<Reply> Begin(string at, Command command)
    {
        var replies = new List<Reply>();
        Simulated.ClientAt(at).Send(command, replies.Add);
        Pass(0.05);
        return replies;
    }

    /// <param name="keys">Separated by spaces.</param>
    /// <returns>Their values, separated likewise. A failed read appears as its outcome.</returns>
    public string Read(string at, string keys) => string.Join(' ', keys.Split(' ')
        .Select(key => Simulated.ClientAt(at).Execute(new Get(key)))
        .Select(static reply => reply.Outcome == Outcome.Done ? reply.Text : $"{reply.Outcome}"));

    /// <summary>Makes the replica run phase 1 above the last ballot that has won, as for an overdue vote.</summary>
    public void Steal(string at, string key)
    {
        var (router, ballot) = (_contexts[at].Role(WPaxosRoles.Owners), Simulated.BallotOf(key));
        Simulated.World.Adopt();
        router.Tell(new BallotSeen(new ObjectKey(key), ballot), ActorRefs.NoSender);
        router.Tell(new Unsettled([(new ObjectKey(key), ballot)]) { AreOverlooked = true }, ActorRefs.NoSender);
    }

    /// <summary>The rest of the message; null if nothing is left.</summary>
    private IWireMessage? Filter(ReplicaId from, ReplicaId to, IWireMessage message)
    {
        OnSend(message);
        return message switch
        {
            Prepare prepare when !Passes(Topic.Prepare, new(prepare.Object, default, 0)) => null,
            Promise promise when !Passes(Topic.Promise, new(promise.Object, default, 0)) => null,
            Handover handover when !Passes(Topic.Handover, new(handover.Object, default, 0)) => null,
            CoverageQuery query when !query.Places.All(place => Passes(Topic.Coverage, place)) => null,
            Accepts accepts => Split(
                to, accepts with { Decided = [.. accepts.Decided.Where(IsLearned)] },
                place => Passes(Topic.Proposal, place)),
            Accepted when IsLost(new($"{from}", $"{to}", Topic.Votes, "", 0)) => null,
            Accepted accepted => Rejoin(from, accepted),
            DecidedUpTo decided => decided with { Places = [.. decided.Places.Where(IsLearned)] },
            Decided decided => decided with { Proposals = [.. decided.Proposals.Where(one => IsLearned(one.Place))] },
            ObjectState state when !IsLearned(state.Place) => null,
            BulkStates bulk => bulk with { States = [.. bulk.States.Where(state => IsLearned(state.Place))] },
            _ => message,
        };

        bool IsLearned(Place place) => Passes(Topic.Decision, place);

        bool Passes(Topic topic, Place place) => !IsLost(new($"{from}", $"{to}", topic, $"{place.Object}", place.Slot));
    }

    private Accepts? Split(ReplicaId acceptor, Accepts accepts, Predicate<Place> passes)
    {
        var byPassing = accepts.Proposals.Index().ToLookup(one => passes(one.Item.Place));
        if (!byPassing[true].Any())
        {
            return null;
        }

        _splitRounds[(acceptor, accepts.Start, accepts.Round)] = (
            [.. byPassing[true].Select(static one => one.Index)],
            [.. byPassing[false].Select(static one => RefusalOf(one.Index, one.Item.Place))]);
        return accepts with { Proposals = [.. byPassing[true].Select(static one => one.Item)] };
    }

    /// <summary>A refusal that names the proposal's own ballot is no vote, and tells the proposer nothing.</summary>
    private static Refused RefusalOf(int index, Place place) => new(index, place.Object, place.Ballot);

    /// <summary>An answer counts for every proposal that it does not refuse, so it must refuse lost ones.</summary>
    private Accepted Rejoin(ReplicaId acceptor, Accepted accepted)
    {
        var (sent, lost) = _splitRounds[(acceptor, accepted.Start, accepted.Round)];
        var refused = accepted.Refused.Select(one => one with { Index = sent[one.Index] });
        return accepted with { Refused = [.. refused.Concat(lost).OrderBy(static one => one.Index)] };
    }

    private sealed class LossyLinks(PartCluster cluster, ReplicaContext context) : ILinks
    {
        public void Send(ReplicaId to, IWireMessage message)
        {
            if (cluster.Filter(context.Self, to, message) is { } rest)
            {
                context.Links.Send(to, rest);
            }
        }

        public void Broadcast(IWireMessage message)
        {
            foreach (var member in context.Members.Where(member => member != context.Self))
            {
                Send(member, message);
            }
        }
    }
}
