using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using Paxi.Protocols.Zones;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.WanKeeper;

/// <summary>
/// WanKeeper (Ailijiang et al., ICDCS 2017): a broker lends the zones a token for each object. WanKeeperRules.cs
/// describes the protocol.
/// </summary>
internal sealed class WanKeeperProtocol : ZoneProtocol
{
    private static readonly ProtocolSettings Own = new("wankeeper", """
        # The zone whose replicas stand first to lead the broker. 0: the first.
        upper-zone = 0
        # The broker survives the loss of so many zones, if that is fewer than half, and decides in one more than that.
        fz = 1
        # When a token goes down to a zone; as steal.policy and steal.threshold.
        policy = consecutive
        threshold = 2.0
        # A zone gathers the writes to an object for this time before it ships it to the others.
        ship-after = 100ms
        """)
    {
        Durable = [ZoneOptions.Fz],
        MayBeNothing = [ZoneOptions.Fz, "upper-zone", "policy", "ship-after"],
        Sampled =
        [
            new(ZoneOptions.Fz, ["0", "1", "1"]),
            new("policy", ["consecutive", "consecutive", "immediate"]),
            new("ship-after", ["0ms", "100ms", "100ms"]),
        ],
    };

    public WanKeeperProtocol()
        : base(Own, new WanKeeperRules(TimeSpan.Zero))
    {
    }

    internal override ZoneOptions Options(ReplicaContext context)
    {
        var paxi = Own.WithDefaults(context.Settings);
        var rules = new WanKeeperRules(Span(paxi, Own.PathOf("ship-after"), 0, 600_000));
        return ZoneOptions.Create(context, Own, "upper-zone", rules, StealPolicies.Read(paxi, Own.PathOf("")));
    }
}
