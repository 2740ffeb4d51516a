using Akka.Actor;
using Akka.Cluster;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Hosting;

/// <summary>
/// Finds out that this node is outside the Akka.Cluster in which the other voters are: it was silent while another node waited
/// to get in, and was removed (<see cref="Paxi.Actors.Membership.EntryActor"/>). Akka tells it nothing, and lets an actor
/// system in only once. So while a voter or member is missing, it asks the voters in turn how they see the cluster.
/// A voter's address may have been reassigned, so before the node leaves it also asks that voter for its cluster ID.
/// </summary>
/// <remarks>
/// While a reachable member has not seen its gossip, it asks all members, to find those that will never list it
/// (<see cref="ClusterPicture.WithoutUnawareMembers"/>). They count as another cluster, and the smaller one rejoins.
/// </remarks>
internal sealed class ReturnActor : ReceiveActor, IWithTimers
{
    /// <summary>Its name under <c>/user</c>.</summary>
    public const string Name = "return";

    /// <summary>Answered with the text of a <see cref="ClusterPicture"/>.</summary>
    public const string Question = "cluster";

    private const int MaxRemoved = 256;

    /// <summary>Members must appear unaware in this many consecutive rounds, because an answer can be late.</summary>
    private const int UnawareRounds = 3;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(1);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly Queue<string> _removed = [];
    private readonly Func<IEnumerable<Address>> _voters;
    private readonly Action _outside;

    /// <summary>The pictures that have arrived in this round, by node.</summary>
    private readonly Dictionary<string, ClusterPicture> _answers = [];
    private int _turn;
    private int _roundsWithUnaware;

    /// <summary>Replaces Akka's picture while that includes unaware members; otherwise null.</summary>
    private ClusterPicture? _corrected;

    /// <param name="voters">Where they are now.</param>
    /// <param name="clusterId">Of this node; 0 while it has none.</param>
    /// <param name="outside">Called, maybe several times, when only a new actor system gets in again.</param>
    public ReturnActor(Func<IEnumerable<Address>> voters, Func<ulong> clusterId, Action outside)
    {
        (_voters, _outside) = (voters, outside);
        Receive<Tick>(_ => OnTick());
        Receive<ClusterEvent.MemberRemoved>(OnRemoved);
        Receive<string>(static text => text == Question, _ =>
        {
            Sender.Tell(Picture().ToText());
            if (Sender.Path.Address.HasGlobalScope)
            {
                Context.System.EventStream.Publish(new RestartActor.NodeSeen(Sender.Path.Address));
            }
        });
        Receive<string>(text =>
        {
            var other = ClusterPicture.Parse(text);
            if (other is not null)
            {
                _answers[other.Self] = other;
            }

            if (other is not null && Picture().YieldsTo(other))
            {
                Context.ActorSelection($"{Sender.Path.Address}/user/{AddressBookActor.Name}")
                    .Tell(AddressBookActor.Question);
            }
            else if (Sender.Path.Name == AddressBookActor.Name && ClusterInfo.Parse(text) is { } told
                && (clusterId() == 0 || clusterId() == told.Deployment))
            {
                _outside();
            }
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(Func<IEnumerable<Address>> voters, Func<ulong> clusterId, Action outside) =>
        Akka.Actor.Props.Create(() => new ReturnActor(voters, clusterId, outside));

    protected override void PreStart()
    {
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.MemberRemoved));
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, s_interval);
    }

    private static string NameOf(UniqueAddress node) => $"{node.Address}#{node.Uid}";

    private void OnRemoved(ClusterEvent.MemberRemoved removed)
    {
        _removed.Enqueue(NameOf(removed.Member.UniqueAddress));
        if (_removed.Count > MaxRemoved)
        {
            _removed.Dequeue();
        }
    }

    private void OnTick()
    {
        var answers = _answers.Values.ToList();
        _answers.Clear();
        if (_cluster.IsTerminated)
        {
            // It has heard that it is down, or it leaves because the node ends.
            if (CoordinatedShutdown.Get(Context.System).ShutdownReason is null)
            {
                _outside();
            }

            return;
        }

        var state = _cluster.State;
        var others = _voters().Where(voter => !voter.Equals(_cluster.SelfAddress)).ToList();
        var isWhole = state.Unreachable.IsEmpty && others.All(voter => state.Members.Any(member => member.Address.Equals(voter)));
        if (!isWhole && !state.Members.IsEmpty && others.Count > 0)
        {
            _turn = (_turn + 1) % others.Count;
            Context.ActorSelection($"{others[_turn]}/user/{Name}").Tell(Question);
        }

        if (state.Members.Except(state.Unreachable).All(member => state.SeenBy.Contains(member.Address)))
        {
            (_roundsWithUnaware, _corrected) = (0, null);
        }
        else
        {
            CheckMembers(state, answers);
        }
    }

    private void CheckMembers(ClusterEvent.CurrentClusterState state, List<ClusterPicture> answers)
    {
        var corrected = AkkaPicture().WithoutUnawareMembers(answers);
        _roundsWithUnaware = corrected is null ? 0 : _roundsWithUnaware + 1;
        _corrected = _roundsWithUnaware >= UnawareRounds ? corrected : null;

        // The other side asks only voters, so it never yields to a side without one, however large that is.
        if (_corrected?.HeardAddresses.Intersect(_voters().Select(static voter => voter.ToString())).Any() == false)
        {
            _outside();
        }

        foreach (var member in state.Members.Where(member => !member.Address.Equals(_cluster.SelfAddress)))
        {
            Context.ActorSelection($"{member.Address}/user/{Name}").Tell(Question);
        }
    }

    private ClusterPicture Picture() => _corrected is null || _cluster.IsTerminated ? AkkaPicture() : _corrected;

    private ClusterPicture AkkaPicture()
    {
        var state = _cluster.State;
        var silent = state.Unreachable.Select(static member => NameOf(member.UniqueAddress)).ToArray();
        var heard = state.Members.Select(static member => NameOf(member.UniqueAddress)).Except(silent).ToArray();
        return new ClusterPicture(NameOf(_cluster.SelfUniqueAddress), _cluster.IsTerminated ? [] : heard, silent, [.. _removed]);
    }

    private sealed record Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}
