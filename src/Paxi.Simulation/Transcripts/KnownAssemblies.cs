using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;

namespace Paxi.TestKit.Transcripts;

/// <summary>
/// Distinguishes the assemblies of Paxi, Akka.NET and .NET from those of a protocol's author. A prefix cannot do that,
/// because authors name their projects <c>Paxi.Raft</c> or <c>Akka.Raft</c>.
/// </summary>
internal static class KnownAssemblies
{
    private static readonly ConcurrentDictionary<Assembly, bool> s_isFramework = new();

    /// <summary>Whether it is one of Paxi's assemblies whose types occur in messages.</summary>
    public static bool IsPaxi(Assembly assembly) => assembly.GetName().Name
        is "Paxi.Core" or "Paxi.KeyValue" or "Paxi.Client" or "Paxi.Remoting" or "Paxi.Actors" or "Paxi.Protocols"
        or "Paxi.Simulation" or "Paxi.TestKit";

    /// <summary>Whether it is a part of .NET or Akka.NET.</summary>
    public static bool IsFramework(Assembly assembly) => s_isFramework.GetOrAdd(assembly, static each =>
        Product(each) == Product(typeof(object).Assembly) || Company(each) == Company(typeof(ActorSystem).Assembly));

    private static string? Product(Assembly assembly) =>
        assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product;

    private static string? Company(Assembly assembly) =>
        assembly.GetCustomAttribute<AssemblyCompanyAttribute>()?.Company;
}
