using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>Dependencies between the folders of a project point one way.</summary>
public sealed class FolderTests
{
    public static TheoryData<string> Projects => new(SourceProject.WithFolders());

    [Theory]
    [MemberData(nameof(Projects))]
    public void No_folders_form_a_cycle(string project)
    {
        var compilation = SourceProject.Compile(project);
        // A type that the compiler cannot find would hide the dependencies behind it.
        Assert.DoesNotContain(compilation.GetDeclarationDiagnostics(), static one => one.Id is "CS0234" or "CS0246");

        var cycles = new FolderGraph(compilation).Cycles();
        var lines = cycles.OrderBy(static cycle => cycle.Value.Count)
            .Select(static cycle => $"{cycle.Key} ({cycle.Value.Count}): {string.Join("; ", cycle.Value.Take(4))}");
        Assert.True(cycles.Count == 0,
            $"Folders of {project} form a cycle. Move the shared code to a lower folder. The dependency with the "
            + $"fewest uses is listed first, and is usually the wrong one.\n{string.Join('\n', lines)}");
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("/// <see cref=\"A\"/>\nint _x;", "")]
    [InlineData("A _a;", "A -> B, B -> B/C, B/C -> A")]
    [InlineData("int _x = A.Limit;", "A -> B, B -> B/C, B/C -> A")]
    [InlineData("int Get() => 1.Twice();", "A -> B, B -> B/C, B/C -> A")]
    public void A_cycle_is_found_by_folder_within_one_namespace(string member, string expected)
    {
        const string first = """
            class A { public const int Limit = 1; B _b; }
            static class Numbers { public static int Twice(this int number) => 2 * number; }
            """;
        var compilation = CSharpCompilation.Create("sample",
            [
                SourceProject.Parse(first, "A/A.cs"),
                SourceProject.Parse("class B { C _c; }", "B/B.cs"),
                SourceProject.Parse($"class C {{\n{member} }}", "B/C/C.cs"),
                SourceProject.Parse("class Top { A _a; }", "Top.cs"),
            ],
            [MetadataReference.CreateFromFile(typeof(object).Assembly.Location)]);
        Assert.Equal(expected, string.Join(", ", new FolderGraph(compilation).Cycles().Keys));
    }
}
