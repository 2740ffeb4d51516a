using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Lets a cluster that was created with a number for <c>grid.fz</c> (the zone failures to tolerate) start from a
/// configuration file without one. The journal would otherwise reject the different setting.
/// </summary>
internal static class StoredGrid
{
    /// <summary>Replaces <c>grid.fz = auto</c> with the number in the replica's data directory.</summary>
    public static PaxiSettings ApplyTo(PaxiSettings settings, ReplicaId self)
    {
        if (settings.Journal == JournalKind.Memory || PlacementSettings.ZoneFaults(settings.Section) is not null)
        {
            return settings;
        }

        // A journal that is written with auto has 0 as well.
        var stored = JournalDirectory.FindIdentity(ReplicaHost.DirectoryOf(settings, self))?.ZoneFaults;
        return stored > 0
            ? settings with
            {
                Section = ConfigurationFactory.ParseString($"grid.fz = {stored}").WithFallback(settings.Section),
            }
            : settings;
    }
}
