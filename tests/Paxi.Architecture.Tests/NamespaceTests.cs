using System.Xml.Linq;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>A file's namespace is its project's root namespace and its first folder. Subfolders add nothing.</summary>
public sealed class NamespaceTests
{
    /// <summary>The manual fixes their namespaces, and in the matching folder they would form a cycle.</summary>
    private static readonly string[] s_exceptions =
    [
        "Paxi.Client/Clients/PaxiConnectionOptions.cs",
        "Paxi.Client/Clients/PaxiTlsOptions.cs",
        "Paxi.Core/Commands/ClientMessages.cs",
        "Paxi.Core/Store/Commands.cs",
        "Paxi.Core/Store/ExpectedBytes.cs",
        "Paxi.Core/Store/FailureKind.cs",
        "Paxi.Core/Store/SiblingCommands.cs",
    ];

    [Fact]
    public void The_first_folder_names_the_namespace()
    {
        var misplaced =
            from folder in Directory.GetDirectories(SourceProject.Folder(""), "Paxi.*")
            let project = Path.GetFileName(folder)
            let root = XDocument.Load(Path.Combine(folder, $"{project}.csproj")).Descendants("RootNamespace")
                .SingleOrDefault()?.Value ?? project
            from file in SourceProject.Files(project)
            where !HasNamespaceOfFolder(root, file, File.ReadAllText(Path.Combine(folder, file)))
            select $"{project}/{file}";

        Assert.Equal(s_exceptions, misplaced.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("C.cs", "P", true)]
    [InlineData("A/C.cs", "P.A", true)]
    [InlineData("A/B/C.cs", "P.A", true)]
    [InlineData("A/B/C.cs", "P.A.B", false)]
    [InlineData("A/C.cs", "P", false)]
    public void A_subfolder_adds_no_namespace(string file, string space, bool follows) =>
        Assert.Equal(follows, HasNamespaceOfFolder("P", file, $"namespace {space}; public class C;"));

    private static bool HasNamespaceOfFolder(string root, string file, string text)
    {
        var expected = file.Split('/') is [var first, _, ..] ? $"{root}.{first}" : root;
        return SourceProject.Parse(text, file).GetRoot().ChildNodes().OfType<BaseNamespaceDeclarationSyntax>()
            .All(space => space.Name.ToString() == expected);
    }
}
