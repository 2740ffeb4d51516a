using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Paxi.Architecture.Tests;

/// <summary>
/// Which folders of a project use which others, by the names that the compiler resolves. A subfolder counts as a folder
/// of its own. Namespaces and comments do not count.
/// </summary>
internal sealed class FolderGraph
{
    private readonly Dictionary<(string From, string To), SortedSet<string>> _uses = [];

    public FolderGraph(Compilation compilation)
    {
        foreach (var tree in compilation.SyntaxTrees.Where(static tree => tree.FilePath != ""))
        {
            var model = compilation.GetSemanticModel(tree);
            foreach (var name in tree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
            {
                var info = name.IsVar ? default : model.GetSymbolInfo(name);
                if ((info.Symbol ?? info.CandidateSymbols.FirstOrDefault()) is { } symbol and not INamespaceSymbol
                    && FileOf(symbol) is { } target)
                {
                    Add(tree.FilePath, target);
                }
            }
        }
    }

    /// <summary>The dependencies that are part of a cycle, as <c>A -> B</c>, each with its causes.</summary>
    public SortedDictionary<string, SortedSet<string>> Cycles() => new(
        _uses.Where(use => Reaches(use.Key.To, use.Key.From, []))
            .ToDictionary(static use => $"{use.Key.From} -> {use.Key.To}", static use => use.Value),
        StringComparer.Ordinal);

    /// <summary>The file that declares the symbol. For a partial type, the one with the shortest name.</summary>
    private static string? FileOf(ISymbol symbol) => symbol.OriginalDefinition.Locations
        .Select(static location => location.SourceTree?.FilePath)
        .Where(static file => !string.IsNullOrEmpty(file))
        .MinBy(static file => Path.GetFileName(file)!.Length);

    private static string FolderOf(string file) => file.LastIndexOf('/') is >= 0 and var end ? file[..end] : ".";

    private void Add(string source, string target)
    {
        var key = (From: FolderOf(source), To: FolderOf(target));
        if (key.From != key.To)
        {
            _uses.TryAdd(key, new SortedSet<string>(StringComparer.Ordinal));
            _uses[key].Add($"{Path.GetFileName(source)} uses {Path.GetFileName(target)}");
        }
    }

    private bool Reaches(string from, string to, HashSet<string> visited) =>
        from == to || (visited.Add(from) && _uses.Keys.Any(use => use.From == from && Reaches(use.To, to, visited)));
}
