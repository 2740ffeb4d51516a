using System.Reflection;

namespace Paxi.Actors.Administration;

/// <summary>The names of releases, as the status shows them.</summary>
internal static class Releases
{
    /// <summary>Stands for the release of a replica that reports none.</summary>
    public const string Unreported = "unknown";

    /// <summary>The version of this build, without its commit.</summary>
    public static string Own { get; } = typeof(Releases).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "0";

    /// <summary>Whether the release only has a higher patch number, so that it has the same feature levels.</summary>
    public static bool IsLaterPatch(string release) =>
        Version.TryParse(release, out var other) && Version.TryParse(Own.Split('-')[0], out var own)
        && (other.Major, other.Minor) == (own.Major, own.Minor) && other.Build > own.Build;
}
