using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Node.Cli;

/// <summary>The file of <c>paxi placement apply</c>: a cluster file, or settings of its section <c>paxi</c>.</summary>
internal sealed class PlacementFile
{
    public const string HomesNotApplied =
        "apply does not change steal.homes; set it in each replica's file, and restart the replicas one at a time";

    private const string RulesKey = "placement";

    private readonly HoconFile _file;
    private readonly Config _section;

    private PlacementFile(HoconFile file, Config section) => (_file, _section) = (file, section);

    /// <summary>Null if the file does not mention them.</summary>
    public HomeZones? Homes => _section.HasPath(HomeZones.Key) ? HomeZones.Read(_section) : null;

    private HoconValue? Rules => _section.Root.GetObject().GetKey(RulesKey);

    /// <exception cref="ConfigurationException">The file is missing or invalid, or has nothing to apply.</exception>
    public static PlacementFile Load(string path)
    {
        var file = Path.Exists(path) ? HoconFile.Load(path)
            : throw new ConfigurationException($"the file {Inputs.Quote(path)} does not exist");
        var section = file.Content;
        if (section.HasPath("paxi"))
        {
            SettingsCheck.Check(file);
            section = section.GetConfig("paxi");
        }
        else if (!section.IsEmpty
            && SettingsCheck.FindFault(section.Root.GetObject(), Reference.Section().Root.GetObject(), "") is { } fault)
        {
            throw new ConfigurationException($"{fault.Message} ({file.Locate(fault.Key)})");
        }

        // A cluster file with read = leader is applied to enable owner leases.
        return !section.IsEmpty && section.Root.GetObject().Items.Keys.Intersect([RulesKey, "grid", "read"]).Any()
            ? new PlacementFile(file, section)
            : throw new ConfigurationException($"{path} sets neither placement nor grid.fz; "
                + (section.HasPath(HomeZones.Key) ? HomesNotApplied : "add one of them"));
    }

    /// <summary>A setting that the file omits keeps the cluster's value, and does not return to its default.</summary>
    /// <exception cref="ConfigurationException">A rule is invalid, or the voters cannot satisfy it.</exception>
    public Placement ApplyTo(Placement current, ReplicaId[] voters)
    {
        try
        {
            var read = PlacementSettings.Read(_section.WithFallback(FormattableString.Invariant(
                $"grid {{ fz = {current.Default.ZoneFaultsText}, fn = {current.NodeFaults ?? -1}, rows = off }}")));
            var wanted = Rules is null ? read.WithRules(current.Rules) : read;
            wanted.Check([.. voters]);
            return wanted;
        }
        catch (ArgumentException fault)
        {
            throw new ConfigurationException($"{fault.Message} ({_file.Locate(RulesKey)})", fault);
        }
    }

    /// <summary>Whether the file sets fz (the number of tolerated zone failures) for exactly this prefix.</summary>
    public bool StatesZoneFaults(string prefix) => prefix.Length == 0
        ? _section.HasPath("grid.fz")
        : Rules is { } list && HoconValues.ItemsOf(list)!.Select(static item => item.GetObject())
            .Any(rule => rule.GetKey("prefix").GetString() == prefix && rule.GetKey("fz") is not null);
}
