using System.Diagnostics;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using Paxi.Actors.Replicas;

namespace Paxi.Node.Common;

/// <summary>
/// Checks that an assembly fits this program. The runtime looks for a member only when a method first needs it, which
/// may be during a failover. All releases of Paxi have the same assembly version, so that says nothing.
/// </summary>
internal static class AssemblyReferences
{
    /// <summary>Loads its dependencies, and finds the types and members of Paxi and Akka that it uses.</summary>
    /// <exception cref="IOException">A dependency is missing or has another version.</exception>
    /// <exception cref="TypeLoadException">A type is missing.</exception>
    /// <exception cref="MissingMemberException">A member is missing.</exception>
    public static void Resolve(Assembly assembly)
    {
        foreach (var dependency in assembly.GetReferencedAssemblies())
        {
            Assembly.Load(dependency);
        }

        using var file = new PEReader(File.OpenRead(assembly.Location));
        var metadata = file.GetMetadataReader();
        foreach (var type in metadata.TypeReferences.Where(type => IsShared(metadata, type)))
        {
            assembly.ManifestModule.ResolveType(MetadataTokens.GetToken(type));
        }

        // Members of generic types are left out: they can only be resolved with the type arguments of their caller.
        foreach (var member in metadata.MemberReferences)
        {
            if (IsShared(metadata, metadata.GetMemberReference(member).Parent))
            {
                assembly.ManifestModule.ResolveMember(MetadataTokens.GetToken(member));
            }
        }
    }

    /// <summary>Names the version of Paxi in this program, and the one in the file's folder if there is one.</summary>
    public static string DescribeVersions(string path)
    {
        var own = typeof(IProtocol).Assembly.Location;
        var beside = Path.Combine(Path.GetDirectoryName(path) ?? "", Path.GetFileName(own));
        var built = File.Exists(beside) ? $"Paxi {VersionOf(beside)}" : "another version";
        return $"It was built against {built}, and this program is Paxi {VersionOf(own)}; build it against that "
            + "version, or use the program of its version";
    }

    private static string? VersionOf(string file) =>
        FileVersionInfo.GetVersionInfo(Path.GetFullPath(file)).ProductVersion?.Split('+')[0];

    /// <summary>Whether it refers to Paxi or Akka. Test kits are exempt, because tests never run here.</summary>
    private static bool IsShared(MetadataReader metadata, EntityHandle handle) => handle.Kind switch
    {
        HandleKind.TypeReference =>
            IsShared(metadata, metadata.GetTypeReference((TypeReferenceHandle)handle).ResolutionScope),
        HandleKind.AssemblyReference =>
            metadata.GetString(metadata.GetAssemblyReference((AssemblyReferenceHandle)handle).Name).Split('.')
                is ["Paxi" or "Akka", ..] and not [_, "TestKit", ..],
        _ => false,
    };
}
