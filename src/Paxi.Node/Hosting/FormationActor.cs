using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;

namespace Paxi.Node.Hosting;

/// <summary>Joins this node to the voters' Akka.Cluster, and reports its view of the members to other nodes.</summary>
/// <remarks>
/// In each round, it asks the voters for their members, and joins the voter that most of them list. A node that was
/// removed unnoticed, or that is in a second cluster, therefore attracts no others, and a rolling restart unites them.
/// Each node must be admitted before the next one is killed, because Akka loses a join that nobody has announced.
/// If no voter is a member, the seed nodes form the cluster. If they fail to, a voter forms it once it hears a majority
/// of voters that have not joined. It waits longer for each voter with a lower ID that runs.
/// It also waits for a voter that it has heard and that has fallen silent, until that voter answers or its process is
/// gone. Such a voter may have formed a cluster, and two clusters never merge.
/// </remarks>
internal sealed class FormationActor : ReceiveActor, IWithTimers
{
    /// <summary>The actor's name under <c>/user</c>. Other releases send to it, so it must not change.</summary>
    public const string Name = "return";

    /// <summary>Answered with the text of a <see cref="ClusterPicture"/>.</summary>
    public const string Question = "cluster";

    /// <summary>How long the first seed node, and then each voter with a lower ID, has to form the cluster.</summary>
    private const int RoundsPerVoter = 2;

    private static readonly TimeSpan s_round = TimeSpan.FromSeconds(2);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ImmutableArray<Address> _seeds;
    private readonly bool _isFirstStart;
    private readonly Func<IEnumerable<Address>> _voters;
    private readonly Func<bool> _hasEpoch;

    /// <summary>The voters that were heard in this round. The picture is null if one has only asked.</summary>
    private readonly Dictionary<Address, ClusterPicture?> _heard = [];

    /// <summary>The voters that were heard in any round, and whose processes may still run.</summary>
    private readonly HashSet<Address> _everHeard = [];
    /// <summary>
    /// This node's position among the voters that may form the cluster, or -1, and for how many rounds it has had it.
    /// </summary>
    private (int Rank, int Rounds) _waitToForm;
    private bool _hasEntryActor;

    /// <param name="isFirstStart">Whether the node goes to the seed nodes without waiting for the first round.</param>
    /// <param name="voters">Their current addresses, in the order of their IDs.</param>
    /// <param name="hasEpoch">Whether the replica has started. Until then, it may not know the voters.</param>
    public FormationActor(
        ImmutableArray<Address> seeds, bool isFirstStart, Func<IEnumerable<Address>> voters, Func<bool> hasEpoch)
    {
        (_seeds, _isFirstStart, _voters, _hasEpoch) = (seeds, isFirstStart, voters, hasEpoch);
        Receive<RoundEnded>(_ => EndRound());
        Receive<Probed>(OnProbed);
        Receive<ClusterEvent.MemberRemoved>(removed => OnRemoved(removed.Member.UniqueAddress));
        Receive<string>(static text => text == Question, _ =>
        {
            Sender.Tell(Picture().ToText());
            OnHeard(Sender.Path.Address, null);
        });
        Receive<string>(text => OnHeard(Sender.Path.Address, ClusterPicture.Parse(text)));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private IEnumerable<Address> OtherVoters => _voters().Where(voter => !voter.Equals(_cluster.SelfAddress));

    public static Props Props(
        ImmutableArray<Address> seeds, bool isFirstStart, Func<IEnumerable<Address>> voters, Func<bool> hasEpoch) =>
        Akka.Actor.Props.Create(() => new FormationActor(seeds, isFirstStart, voters, hasEpoch));

    protected override void PreStart()
    {
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.MemberRemoved));
        BeginRound();
        if (_isFirstStart || !OtherVoters.Any())
        {
            StartEntryActorOnce(_seeds);
        }
    }

    private static string NameOf(UniqueAddress node) => $"{node.Address}#{node.Uid}";

    private void BeginRound()
    {
        _heard.Clear();
        Timers.StartSingleTimer(nameof(RoundEnded), new RoundEnded(), s_round);
        foreach (var voter in OtherVoters)
        {
            Context.ActorSelection($"{voter}/user/{Name}").Tell(Question);
        }
    }

    private void OnHeard(Address node, ClusterPicture? picture)
    {
        if (OtherVoters.Contains(node))
        {
            _heard[node] = picture ?? _heard.GetValueOrDefault(node);
            _everHeard.Add(node);
        }

        if (!_hasEntryActor && OtherVoters.All(_heard.ContainsKey))
        {
            EndRound();
        }
    }

    private void OnProbed(Probed probed)
    {
        if (probed.IsNodeGone(Context.System))
        {
            _everHeard.Remove(probed.Address);
        }
    }

    private void EndRound()
    {
        if (_cluster.IsTerminated || !_cluster.State.Members.IsEmpty)
        {
            StartEntryActorOnce([]);
            return;
        }

        var (self, voters) = (_cluster.SelfAddress, _voters().ToList());
        var present = voters.FindAll(voter => voter.Equals(self) || _heard.ContainsKey(voter));
        var chosen = ClusterPicture.ChooseToJoin([.. _heard.Values.OfType<ClusterPicture>()]);
        var member = chosen is null ? null : _heard.First(voter => voter.Value == chosen).Key;
        var silent = voters.Except(present).Where(_everHeard.Contains).ToList();
        silent.ForEach(voter => PortProbe.Ask(voter, Self));
        var mayForm = member is null && silent.Count == 0 && 2 * present.Count > voters.Count && _hasEpoch();
        var rank = mayForm ? present.IndexOf(self) : -1;
        _waitToForm = (rank, rank == _waitToForm.Rank ? _waitToForm.Rounds + 1 : 1);
        StartEntryActorOnce(member is null ? _seeds : []);
        if (member is not null || (rank >= 0 && _waitToForm.Rounds >= (rank + 1) * RoundsPerVoter))
        {
            _cluster.Join(member ?? self);
        }

        BeginRound();
    }

    /// <param name="seeds">Empty if the node joins a voter instead.</param>
    private void StartEntryActorOnce(ImmutableArray<Address> seeds)
    {
        if (!_hasEntryActor)
        {
            var formsCluster = EntryActor.Founds(_cluster.SelfAddress, seeds);
            Context.ActorOf(EntryActor.Props(formsCluster ? seeds : []), EntryActor.Name);
            _cluster.JoinSeedNodes(formsCluster ? [] : seeds);
            _hasEntryActor = true;
        }
    }

    private void OnRemoved(UniqueAddress node)
    {
        if (node == _cluster.SelfUniqueAddress
            && CoordinatedShutdown.Get(Context.System).ShutdownReason is not CoordinatedShutdown.ClrExitReason)
        {
            Context.GetLogger().Warning(
                "This node was removed from Akka.Cluster until its next start. Its replica is not affected.");
        }
    }

    private ClusterPicture Picture()
    {
        var state = _cluster.State;
        var heard = state.Members.Except(state.Unreachable).Select(static member => NameOf(member.UniqueAddress));
        return new(
            NameOf(_cluster.SelfUniqueAddress), _cluster.IsTerminated ? [] : [.. heard],
            (long)Context.System.Uptime.TotalSeconds);
    }

    private sealed record RoundEnded : INoSerializationVerificationNeeded;
}
