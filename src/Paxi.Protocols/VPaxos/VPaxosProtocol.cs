using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using Paxi.Protocols.Zones;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.VPaxos;

/// <summary>
/// Vertical Paxos (Lamport, Malkhi and Zhou, PODC 2009): a master moves objects between the groups of the zones.
/// VPaxosRules.cs describes the protocol.
/// </summary>
internal sealed class VPaxosProtocol : ZoneProtocol
{
    private static readonly ProtocolSettings Own = new("vpaxos", """
        # The zone whose replicas stand first to lead the master. 0: the first.
        master-zone = 0
        # The master survives the loss of so many zones, if that is fewer than half, and decides in one more than that.
        fz = 1
        # A zone takes back an object that it has released and that has not arrived after this time.
        move-timeout = 3s
        """)
    {
        Durable = [ZoneOptions.Fz],
        MayBeNothing = [ZoneOptions.Fz, "master-zone"],
        Sampled =
        [
            new(ZoneOptions.Fz, ["0", "1", "1"]),
            new("move-timeout", ["50ms", "500ms", "3s"]),
        ],
    };

    public VPaxosProtocol()
        : base(Own, new VPaxosRules(TimeSpan.Zero))
    {
    }

    internal override ZoneOptions Options(ReplicaContext context)
    {
        var paxi = Own.WithDefaults(context.Settings);
        var rules = new VPaxosRules(Span(paxi, Own.PathOf("move-timeout"), 1, 600_000));

        // A misspelled name is refused even while the policy is not in use.
        _ = StealPolicies.ReadName(paxi, "steal.");
        var policy = paxi.GetBoolean("steal.adaptive")
            ? StealPolicies.Read(paxi, "steal.")
            : static () => new ImmediatePolicy();
        return ZoneOptions.Create(context, Own, "master-zone", rules, policy);
    }
}
