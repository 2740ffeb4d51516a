using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Samples;

/// <summary>The server archive has the manual, but not the source files that its pages link to.</summary>
[Trait("Category", "processes")]
public sealed class ArchiveManualTests : IDisposable
{
    private static readonly string Script = Path.Combine(ReadmeTests.Root(), "deploy", "copy-manual");

    private readonly string _repository = Directory.CreateTempSubdirectory("paxi-repository-").FullName;
    private readonly string _archive = Directory.CreateTempSubdirectory("paxi-archive-").FullName;

    public void Dispose()
    {
        Directory.Delete(_repository, recursive: true);
        Directory.Delete(_archive, recursive: true);
    }

    [ProgramFact("bash")]
    public async Task The_manual_of_the_archive_has_no_dead_link()
    {
        await ExternalProgram.RunAsync("bash", Script, ReadmeTests.Root(), _archive);

        var pages = Directory.GetFiles(_archive, "*.md", SearchOption.AllDirectories);
        var links = pages.SelectMany(ManualTests.LinksOf).ToList();
        Assert.NotEmpty(links);
        Assert.DoesNotContain(links, static link => !Path.Exists(link.File));
    }

    [ProgramFact("bash")]
    public async Task Only_links_to_files_outside_the_archive_become_text()
    {
        const string Kept = "[a page](page.md#top), [a file](../cluster.hocon), [a site](https://example.org/a), ";
        File.WriteAllText(Path.Combine(_archive, "cluster.hocon"), "");
        WritePage(Kept + "[`A.cs`](../src/A.cs), [the\nlimits](../src/README.md#limits)");

        await ExternalProgram.RunAsync("bash", Script, _repository, _archive);

        Assert.Equal(
            Kept + "`src/A.cs` in the repository, the\nlimits (`src/README.md` in the repository)",
            File.ReadAllText(Path.Combine(_archive, "docs", "page.md")));
    }

    [ProgramFact("bash")]
    public async Task A_link_to_a_missing_page_fails_the_build()
    {
        WritePage("[a page](missing.md)");

        await using var script = new ExternalProgram("bash", Script, _repository, _archive);

        Assert.Equal(1, await script.ExitStatusAsync());
        Assert.Contains("docs/page.md links to missing.md", script.Output, StringComparison.Ordinal);
    }

    private void WritePage(string text)
    {
        var docs = Directory.CreateDirectory(Path.Combine(_repository, "docs"));
        File.WriteAllText(Path.Combine(docs.FullName, "page.md"), text);
    }
}
