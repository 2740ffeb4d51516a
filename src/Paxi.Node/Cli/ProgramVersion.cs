using Akka.Actor;
using Paxi.Actors.Administration;

namespace Paxi.Node.Cli;

/// <summary>The versions that <c>--version</c> prints.</summary>
internal static class ProgramVersion
{
    public static string Paxi => Releases.Own;

    public static string? Akka => typeof(ActorSystem).Assembly.GetName().Version?.ToString(3);
}
