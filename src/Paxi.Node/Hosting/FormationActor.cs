using Akka.Actor;
using Akka.Cluster;

namespace Paxi.Node.Hosting;

/// <summary>
/// Gets this node into an Akka.Cluster when its seed nodes do not, because one of them is lost. Without that cluster,
/// the voters cannot learn the address of a new node. The actor stops when the node is a member.
/// </summary>
/// <remarks>
/// In each round, it asks the voters whether they are in a cluster, and joins one that is. If a majority stays in none,
/// a voter forms the cluster. It waits longer for each voter with a lower ID that answers, so two clusters are rare,
/// and <see cref="ReturnActor"/> merges them.
/// </remarks>
internal sealed class FormationActor : ReceiveActor, IWithTimers
{
    /// <summary>Its name under <c>/user</c>.</summary>
    public const string Name = "formation";

    /// <summary>How long the first seed node, and then each voter with a lower ID, has to form the cluster.</summary>
    private const int RoundsPerVoter = 2;

    private static readonly TimeSpan s_round = TimeSpan.FromSeconds(2);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly Func<IEnumerable<Address>> _voters;
    private readonly Func<bool> _hasEpoch;

    /// <summary>The voters that have answered in this round, and whether each is in a cluster.</summary>
    private readonly Dictionary<Address, bool> _isMember = [];
    private int _roundsWithMajority;

    /// <param name="voters">Their current addresses, in the order of their IDs.</param>
    /// <param name="hasEpoch">Whether the replica has started. Until then, the others may not know its address.</param>
    public FormationActor(Func<IEnumerable<Address>> voters, Func<bool> hasEpoch)
    {
        (_voters, _hasEpoch) = (voters, hasEpoch);
        Receive<RoundEnded>(_ => OnRoundEnded());
        Receive<string>(text =>
        {
            if (ClusterPicture.Parse(text) is { } picture && _voters().Contains(Sender.Path.Address))
            {
                _isMember[Sender.Path.Address] = picture.Heard.Length > 0;
            }
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(Func<IEnumerable<Address>> voters, Func<bool> hasEpoch) =>
        Akka.Actor.Props.Create(() => new FormationActor(voters, hasEpoch));

    protected override void PreStart() => Timers.StartPeriodicTimer(RoundEnded.Instance, RoundEnded.Instance, s_round);

    private void OnRoundEnded()
    {
        if (_cluster.IsTerminated || !_cluster.State.Members.IsEmpty)
        {
            Context.Stop(Self);
            return;
        }

        var (self, voters) = (_cluster.SelfAddress, _voters().ToList());
        var present = voters.FindAll(voter => voter.Equals(self) || _isMember.ContainsKey(voter));
        var member = present.Find(voter => _isMember.GetValueOrDefault(voter));
        var rank = present.IndexOf(self);
        var mayForm = member is null && rank >= 0 && 2 * present.Count > voters.Count && _hasEpoch();
        _roundsWithMajority = mayForm ? _roundsWithMajority + 1 : 0;
        if (member is not null)
        {
            _cluster.Join(member);
        }
        else if (mayForm && _roundsWithMajority >= (rank + 1) * RoundsPerVoter)
        {
            _cluster.Join(self);
        }

        _isMember.Clear();
        foreach (var voter in voters.Where(voter => !voter.Equals(self)))
        {
            Context.ActorSelection($"{voter}/user/{ReturnActor.Name}").Tell(ReturnActor.Question);
        }
    }

    private sealed record RoundEnded : INoSerializationVerificationNeeded
    {
        public static readonly RoundEnded Instance = new();
    }
}
