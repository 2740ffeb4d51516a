using System.Reflection;
using Akka.Actor;

namespace Paxi.Node.Cli;

/// <summary>The versions that <c>--version</c> prints.</summary>
internal static class ProgramVersion
{
    public static string Paxi { get; } = typeof(ProgramVersion).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "0";

    public static string? Akka => typeof(ActorSystem).Assembly.GetName().Version?.ToString(3);
}
