using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>
/// The clock of Akka's default scheduler stops while the machine is suspended, so no lease may be measured with it.
/// </summary>
public sealed class ClockTests
{
    [Theory]
    [InlineData("Paxi.Remoting")]
    [InlineData("Paxi.Client")]
    [InlineData("Paxi.Actors")]
    [InlineData("Paxi.Protocols")]
    public void Elapsed_time_is_not_read_from_the_scheduler(string project)
    {
        var compilation = SourceProject.Compile(project);
        var found = compilation.SyntaxTrees
            .Where(static tree => Path.GetFileName(tree.FilePath) != "ActorSystemClock.cs")
            .SelectMany(tree => SchedulersUsedAsClocks(compilation.GetSemanticModel(tree)))
            .Select(static use => $"{use.GetLocation().GetLineSpan()}: use ActorSystem.Clock() instead of {use}")
            .ToList();

        Assert.True(found.Count == 0, string.Join(Environment.NewLine, found));
    }

    private static IEnumerable<ExpressionSyntax> SchedulersUsedAsClocks(SemanticModel model) =>
        from expression in model.SyntaxTree.GetRoot().DescendantNodes().OfType<ExpressionSyntax>()
        where expression.GetLastToken().Text.EndsWith("scheduler", StringComparison.OrdinalIgnoreCase)
        let type = model.GetTypeInfo(expression)
        where type.Type?.Name == "IScheduler"
        where type.ConvertedType?.Name == "ITimeProvider" || ReadsMonotonicClock(expression.Parent)
        select expression;

    private static bool ReadsMonotonicClock(SyntaxNode? node) =>
        node is MemberAccessExpressionSyntax { Name.Identifier.Text: "MonotonicClock" or "HighResMonotonicClock" };
}
