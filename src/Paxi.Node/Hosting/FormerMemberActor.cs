using Akka.Actor;
using Akka.Cluster;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;

namespace Paxi.Node.Hosting;

/// <summary>
/// Downs the unreachable members of Akka.Cluster that are not at a voter's address: the machines of replaced, moved and
/// removed replicas. They would otherwise keep restarted nodes from ever rejoining.
/// </summary>
internal sealed class FormerMemberActor : ReceiveActor, IWithTimers
{
    public const string Name = "former-members";

    /// <summary>The seconds until a member is downed. A joining node has no vote, and may be briefly away.</summary>
    private const int UnreachableTicks = 10;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(1);

    private Dictionary<UniqueAddress, int> _unreachableSeconds = [];

    /// <param name="voters">Their current addresses.</param>
    /// <param name="status">That of this node's replica; null if it does not answer.</param>
    public FormerMemberActor(Func<IEnumerable<Address>> voters, Func<Task<ReplicaStatus?>> status)
    {
        var cluster = Cluster.Get(Context.System);
        ReceiveAsync<Tick>(async _ =>
        {
            _unreachableSeconds = cluster.State.Unreachable
                .Where(static member => member.Status != MemberStatus.Down && NodeRoles.Find(member) is not null)
                .Select(static member => member.UniqueAddress)
                .ToDictionary(static node => node, node => _unreachableSeconds.GetValueOrDefault(node) + 1);
            var former = _unreachableSeconds.Where(static pair => pair.Value >= UnreachableTicks)
                .Select(static pair => pair.Key.Address).Except(voters()).ToList();

            // A replica that is not ready may have been replaced itself, and then knows outdated voters.
            if (former.Count > 0 && await status() is { } own && own.Parse().FindProblem(needsLeader: false) is null)
            {
                former.ForEach(cluster.Down);
            }

            Timers.StartSingleTimer(nameof(Tick), new Tick(), s_interval);
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(Func<IEnumerable<Address>> voters, Func<Task<ReplicaStatus?>> status) =>
        Akka.Actor.Props.Create(() => new FormerMemberActor(voters, status));

    protected override void PreStart() => Self.Tell(new Tick());

    private sealed record Tick : INoSerializationVerificationNeeded;
}
