using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Configuration;

/// <summary>Reads <c>placement</c> and <c>grid</c> from the section <c>paxi</c>, with its defaults.</summary>
internal static class PlacementSettings
{
    private const string Example = "{ prefix = \"sessions/ca/\", zones = [1], fz = 0 }";

    /// <summary>The placement of a new cluster; null if the settings need none.</summary>
    /// <inheritdoc cref="Read" path="/exception"/>
    public static Placement? ForBootstrap(Config paxi)
    {
        var hasRules = paxi.GetValue("placement") is { } list && HoconValues.ItemsOf(list) is not [];

        // Only a placement can say that fz follows the number of zones, and only a placement enables owner leases.
        var needsDefaultRule = ZoneFaults(paxi) is null || paxi.GetString("read") == "leader";
        return hasRules || (needsDefaultRule && !paxi.GetBoolean("grid.rows")) ? Read(paxi) : null;
    }

    /// <summary>The value of <c>grid.fz</c>; null for <c>auto</c>.</summary>
    public static int? ZoneFaults(Config paxi) =>
        paxi.GetString("grid.fz") == PlacementRule.Auto ? null : paxi.GetInt("grid.fz");

    /// <summary>
    /// The fz of an epoch without a placement. A cluster that is created with <c>auto</c> has a placement, so one that
    /// has neither a placement nor a number was created with 0.
    /// </summary>
    public static int ZoneFaultsWithoutPlacement(Config paxi) => ZoneFaults(paxi) ?? 0;

    /// <summary>The quorums of an epoch without a placement. The rules in the settings do not apply to it.</summary>
    public static Placement Grid(Config paxi) => new(ZoneFaultsWithoutPlacement(paxi), NodeFaults(paxi), []);

    /// <summary>The quorums that the settings under <c>grid</c> give these voters.</summary>
    /// <exception cref="ArgumentException">The voters cannot satisfy the settings.</exception>
    public static QuorumSystem GridQuorums(IEnumerable<ReplicaId> voters, Config paxi)
    {
        if (paxi.GetBoolean("grid.rows"))
        {
            return QuorumSystem.Grid(voters);
        }

        var (fz, fn) = (ZoneFaultsWithoutPlacement(paxi), NodeFaults(paxi));
        var (phase1, phase2) = (QuorumRule.FlexibleGridPhase1(fz, fn), QuorumRule.FlexibleGridPhase2(fz, fn));
        return new RuleQuorumSystem(voters, phase1, phase2) { IsAutomatic = ZoneFaults(paxi) is null };
    }

    /// <exception cref="ArgumentException">A rule is invalid. The message is one line for the user.</exception>
    public static Placement Read(Config paxi)
    {
        var zoneFaults = ZoneFaults(paxi);
        try
        {
            if (paxi.GetBoolean("grid.rows"))
            {
                throw new ArgumentException("rules need the flexible grid; set grid.rows = off");
            }

            var items = paxi.GetValue("placement") is { } list ? HoconValues.ItemsOf(list) : [];
            var rules = items?.Select((item, index) => ReadRule(item, index + 1, zoneFaults))
                ?? throw new ArgumentException($"it must be a list of rules, such as [{Example}]");
            return Placement.Of(zoneFaults, NodeFaults(paxi), rules);
        }
        catch (ArgumentException fault)
        {
            throw new ArgumentException($"paxi.placement: {fault.Message.ReplaceLineEndings(" ")}", fault);
        }
    }

    private static int? NodeFaults(Config paxi) => paxi.GetInt("grid.fn") is >= 0 and var faults ? faults : null;

    private static PlacementRule ReadRule(HoconValue item, int number, int? defaultZoneFaults)
    {
        var fields = item.GetObject() ?? throw Invalid("is not an object");
        if (fields.Items.Keys.Except(["prefix", "zones", "fz"]).Order(StringComparer.Ordinal).FirstOrDefault()
            is { } unknown)
        {
            throw Invalid($"has the unknown field '{unknown}'");
        }

        var prefix = HoconValues.ExactString(fields.GetKey("prefix")) ?? throw Invalid("has no prefix");
        var zones = fields.GetKey("zones") is not { } list ? []
            : HoconValues.ItemsOf(list) is [_, ..] listed ? listed.Select(zone => Number(zone, "a zone"))
            : throw Invalid("must have a list of at least one zone, or no field 'zones' for all of them");
        return PlacementRule.Of(prefix, [.. zones], fields.GetKey("fz") is { } fz ? Faults(fz) : defaultZoneFaults);

        int? Faults(HoconValue value) => value.GetString()?.Trim() == PlacementRule.Auto ? null : Number(value, "fz");

        ushort Number(HoconValue value, string name) =>
            ushort.TryParse(value.GetString()?.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var parsed)
                ? parsed
                : throw Invalid($"has '{value.GetString()}' as {name}, which must be a number from 0 to 65535");

        ArgumentException Invalid(string problem) => new($"rule {number} {problem}; a rule looks like {Example}");
    }
}
