using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Epochs;
using Paxi.Remoting.Text;

namespace Paxi.Remoting.Configuration;

/// <summary>Reads <c>placement</c> and <c>grid</c> from the section <c>paxi</c>, with its defaults.</summary>
internal static class PlacementSettings
{
    private const string Example = "{ prefix = \"sessions/ca/\", zones = [1], fz = 0 }";

    /// <summary>
    /// The placement of a new cluster. It is null unless the settings need one, because replicas of release 0.3.0 and
    /// earlier cannot take part in a cluster that has one.
    /// </summary>
    /// <inheritdoc cref="Read" path="/exception"/>
    public static Placement? ForBootstrap(Config paxi) =>
        paxi.GetValue("placement") is { } list && HoconValues.ItemsOf(list) is not []
        || (paxi.GetString("read") == "leader" && !paxi.GetBoolean("grid.rows"))
            ? Read(paxi)
            : null;

    /// <exception cref="ArgumentException">A rule is invalid. The message is one line for the user.</exception>
    public static Placement Read(Config paxi)
    {
        var (zoneFaults, nodeFaults) = (paxi.GetInt("grid.fz"), paxi.GetInt("grid.fn"));
        try
        {
            if (paxi.GetBoolean("grid.rows"))
            {
                throw new ArgumentException("rules need the flexible grid; set grid.rows = off");
            }

            var items = paxi.GetValue("placement") is { } list ? HoconValues.ItemsOf(list) : [];
            var rules = items?.Select((item, index) => ReadRule(item, index + 1, zoneFaults))
                ?? throw new ArgumentException($"it must be a list of rules, such as [{Example}]");
            return new Placement(zoneFaults, nodeFaults < 0 ? null : nodeFaults, rules);
        }
        catch (ArgumentException fault)
        {
            throw new ArgumentException($"paxi.placement: {fault.Message.ReplaceLineEndings(" ")}", fault);
        }
    }

    private static PlacementRule ReadRule(HoconValue item, int number, int defaultZoneFaults)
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
        return new PlacementRule(prefix, zones, fields.GetKey("fz") is { } fz ? Number(fz, "fz") : defaultZoneFaults);

        ushort Number(HoconValue value, string name) =>
            ushort.TryParse(value.GetString()?.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var parsed)
                ? parsed
                : throw Invalid($"has '{value.GetString()}' as {name}, which must be a number from 0 to 65535");

        ArgumentException Invalid(string problem) => new($"rule {number} {problem}; a rule looks like {Example}");
    }
}
