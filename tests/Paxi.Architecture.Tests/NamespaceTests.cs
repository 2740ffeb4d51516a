using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>
/// A file with only internal types uses the namespace of its folder. A file with a public type keeps the namespace in
/// which that type was released.
/// </summary>
public sealed class NamespaceTests
{
    /// <summary>
    /// The exceptions. <c>PaxiLogger</c> uses the full name of each of these classes as a log category, which
    /// applications can name in their log filters.
    /// </summary>
    private static readonly string[] s_logCategories =
    [
        "Paxi.Actors.Configuration.TransportCheck",
        "Paxi.Actors.OwnMachines.MachineActor",
        "Paxi.Actors.Remoting.RetryGates",
        "Paxi.Actors.Remoting.TrustPolicy",
        "Paxi.Protocols.WPaxos.AcceptorActor",
        "Paxi.Protocols.WPaxos.LearnerActor",
        "Paxi.Remoting.Transport.UnreadConnections",
    ];

    [Fact]
    public void Internal_types_use_the_namespace_of_their_folder()
    {
        var misplaced = (
            from folder in Directory.GetDirectories(SourceProject.Folder(""), "Paxi.*")
            let project = Path.GetFileName(folder)
            where project != "Paxi.Templates"
            from file in SourceProject.Files(project)
            let path = $"{project}/{file}"
            from space in WrongNamespaces(path, File.ReadAllText(Path.Combine(folder, file)))
            select (Path: path, Type: $"{space}.{Path.GetFileNameWithoutExtension(file)}")).ToList();
        var found = misplaced.Where(static file => !s_logCategories.Contains(file.Type))
            .Select(static file => $"src/{file.Path} needs the namespace {NamespaceOf(file.Path)}")
            .Concat(s_logCategories.Except(misplaced.Select(static file => file.Type))
                .Select(static type => $"The log category {type} is gone, or no longer needs an exception"))
            .ToList();

        Assert.True(found.Count == 0, string.Join(Environment.NewLine, found));
    }

    [Theory]
    [InlineData("namespace P.A.B; internal class C;", true)]
    [InlineData("namespace P.A; internal class C;", false)]
    [InlineData("namespace P.Other; public class C; internal class D;", true)]
    [InlineData("namespace P.Other; internal class C { public class D; }", false)]
    [InlineData("namespace P.A.B.Deeper; class C;", false)]
    [InlineData("namespace P.Other; internal delegate void C();", false)]
    public void Only_a_public_type_excuses_another_namespace(string text, bool follows) =>
        Assert.Equal(follows, !WrongNamespaces("P/A/B/C.cs", text).Any());

    private static string NamespaceOf(string path) => path[..path.LastIndexOf('/')].Replace('/', '.');

    private static IEnumerable<string> WrongNamespaces(string path, string text) =>
        SourceProject.Parse(text, path).GetRoot().ChildNodes().OfType<BaseNamespaceDeclarationSyntax>()
            .Where(static space => !space.Members.Any(static type => type.Modifiers.Any(SyntaxKind.PublicKeyword)))
            .Select(static space => space.Name.ToString())
            .Where(name => name != NamespaceOf(path));
}
