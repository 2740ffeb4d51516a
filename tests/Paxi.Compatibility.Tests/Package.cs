using System.Xml.Linq;

namespace Paxi.Compatibility.Tests;

/// <summary>A NuGet package, as its project file below <c>src</c> describes it.</summary>
/// <param name="Assembly">Null for a package of templates.</param>
/// <param name="Command">Null unless the package is a .NET tool.</param>
internal sealed record Package(string Id, string Folder, string? Assembly, string? Command)
{
    public static IEnumerable<Package> All() => Directory.GetDirectories(Path.Combine(Released.Repository, "src"))
        .SelectMany(static folder => Directory.GetFiles(folder, "*.csproj")).Order(StringComparer.Ordinal)
        .Select(Read).OfType<Package>();

    private static Package? Read(string file)
    {
        var project = XDocument.Load(file);
        var assembly = Property("AssemblyName") ?? Path.GetFileNameWithoutExtension(file);
        return Property("IsPackable") == "false" ? null : new Package(
            Property("PackageId") ?? assembly,
            Path.GetDirectoryName(file)!,
            Property("PackageType") == "Template" ? null : assembly,
            Property("PackAsTool") == "true" ? Property("ToolCommandName") ?? assembly : null);

        string? Property(string name) => project.Descendants(name).LastOrDefault()?.Value;
    }
}
