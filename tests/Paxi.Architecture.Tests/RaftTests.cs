using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>Raft shows what an outside author can do, so it may use nothing but the public simple API.</summary>
public sealed class RaftTests
{
    private const string SimpleApi = "Paxi.Actors.Simple";

    /// <summary>The types in the signatures of the simple API that a protocol needs, and two tools.</summary>
    private static readonly string[] s_allowed =
    [
        "Ballot", "Batch", "CongestionWindow", "InvariantViolationException", "LogEntry", "ProtocolPromises",
        "ReplicaId", "ReplicaInvariant", "RoleActor.Now",
    ];

    [Fact]
    public void Raft_uses_only_the_simple_API()
    {
        var compilation = SourceProject.Compile("Paxi.Protocols");
        var used = (
            from tree in compilation.SyntaxTrees
            where tree.FilePath.StartsWith("Raft/", StringComparison.Ordinal)
            let model = compilation.GetSemanticModel(tree)
            from name in tree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>()
            let symbol = model.GetSymbolInfo(name).Symbol
            where symbol is not (null or INamespaceSymbol) && symbol.ContainingNamespace is not null
            select symbol).ToList();

        Assert.Contains(used, static symbol => symbol.ContainingNamespace.ToString() == SimpleApi);
        Assert.Empty(used.Where(static symbol => !IsAllowed(symbol)).Select(static symbol => $"{symbol}").Distinct());
    }

    private static bool IsAllowed(ISymbol symbol)
    {
        var (space, type) = ($"{symbol.ContainingNamespace}", (symbol.ContainingType ?? symbol).Name);
        return space.Split('.')[0] == "System" || space == "Paxi.Protocols.Raft"
            || (symbol.DeclaredAccessibility != Accessibility.Internal && symbol.Name != "Kernel"
                && (space == SimpleApi || s_allowed.Contains(type) || s_allowed.Contains($"{type}.{symbol.Name}")));
    }
}
