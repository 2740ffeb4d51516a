using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>
/// Enforces <c>dotnet_sort_system_directives_first</c> of <c>.editorconfig</c>. The build enforces the other style
/// rules, and <c>dotnet format style</c> would compile the solution again for this one.
/// </summary>
public sealed class UsingOrderTests
{
    [Theory]
    [InlineData("src")]
    [InlineData("tests")]
    [InlineData("samples")]
    public void Usings_are_sorted(string folder)
    {
        var root = Path.GetFullPath(SourceProject.Folder(".."));
        var files = Directory.EnumerateFiles(Path.Combine(root, folder), "*.cs", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(root, file))
            .Where(static file => !file.Split(Path.DirectorySeparatorChar).Any(static part => part is "bin" or "obj"))
            .ToList();
        Assert.NotEmpty(files);

        var unsorted = files.Where(file => !IsSorted(File.ReadAllText(Path.Combine(root, file)))).ToList();
        Assert.True(unsorted.Count == 0,
            $"Sort the usings of these files, or run dotnet format style:\n{string.Join('\n', unsorted)}");
    }

    [Theory]
    [InlineData("using System; using System.IO; using Akka; using static System.Math; using A = B;", true)]
    [InlineData("using A.B; using A.B.C; using A.Ba; using A.BB;", true)]
    [InlineData("global using B; using A;", true)]
    [InlineData("using Akka; using System;", false)]
    [InlineData("using System.Text; using System.Buffers;", false)]
    [InlineData("using static A.B; using C;", false)]
    [InlineData("using A = B; using static C.D;", false)]
    [InlineData("using B = A; using A = B;", false)]
    public void Namespaces_come_before_static_usings_and_aliases_with_System_first(string text, bool isSorted) =>
        Assert.Equal(isSorted, IsSorted(text));

    private static bool IsSorted(string text)
    {
        var usings = SourceProject.Parse(text, "").GetCompilationUnitRoot().Usings;
        return usings.SequenceEqual(usings
            .OrderBy(static one => !one.GlobalKeyword.IsKind(SyntaxKind.GlobalKeyword))
            .ThenBy(static one => one.Alias is not null)
            .ThenBy(static one => one.StaticKeyword.IsKind(SyntaxKind.StaticKeyword))
            .ThenBy(static one => NameOf(one).Split('.')[0] != "System")
            .ThenBy(NameOf, StringComparer.OrdinalIgnoreCase));
    }

    private static string NameOf(UsingDirectiveSyntax one) => (one.Alias?.Name ?? one.NamespaceOrType).ToString();
}
