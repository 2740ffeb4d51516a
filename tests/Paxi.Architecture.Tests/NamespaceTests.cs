using System.Runtime.CompilerServices;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>A file with only internal types uses the namespace of its folder or of a parent folder.</summary>
public sealed class NamespaceTests
{
    public static TheoryData<string> Projects => new(SourceProject.WithFolders());

    [Theory]
    [MemberData(nameof(Projects))]
    public void New_internal_types_use_the_namespace_of_their_folder(string project)
    {
        var older = OlderFiles();
        var found = SourceProject.Files(project)
            .Where(file => !older.Contains($"{project}/{file}"))
            .Where(file => !FollowsRule(
                $"{project}/{file}", File.ReadAllText(Path.Combine(SourceProject.Folder(project), file))))
            .Select(file => $"src/{project}/{file} needs the namespace {NamespaceOf($"{project}/{file}")}")
            .ToList();

        Assert.True(found.Count == 0, string.Join(Environment.NewLine, found));
    }

    [Theory]
    [InlineData("namespace P.A.B; internal class C;", true)]
    [InlineData("namespace P.A; internal class C;", true)]
    [InlineData("namespace P.Other; public class C; internal class D;", true)]
    [InlineData("namespace P.Other; internal class C { public class D; }", false)]
    [InlineData("namespace P.A.B.Deeper; class C;", false)]
    [InlineData("namespace P.Other; internal delegate void C();", false)]
    public void Only_a_public_type_excuses_another_namespace(string text, bool follows) =>
        Assert.Equal(follows, FollowsRule("P/A/B/C.cs", text));

    private static string NamespaceOf(string path) => path[..path.LastIndexOf('/')].Replace('/', '.');

    private static bool FollowsRule(string path, string text) => SourceProject.Parse(text, path).GetRoot()
        .ChildNodes().OfType<BaseNamespaceDeclarationSyntax>()
        .All(space => $"{NamespaceOf(path)}.".StartsWith($"{space.Name}.", StringComparison.Ordinal)
            || space.Members.Any(static type => type.Modifiers.Any(SyntaxKind.PublicKeyword)));

    private static HashSet<string> OlderFiles([CallerFilePath] string thisFile = "") =>
    [
        .. File.ReadLines(Path.GetFullPath(Path.Combine(thisFile, "../OlderNamespaces.txt")))
            .Where(static line => !line.StartsWith('#')),
    ];
}
