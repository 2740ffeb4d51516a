using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>The image is built from only the files that <c>.dockerignore</c> lists, and CI does not build it.</summary>
public sealed class ContainerImageTests
{
    [Fact]
    public void The_build_context_has_every_file_and_folder_that_the_archive_script_names()
    {
        var root = Path.Combine(SourceProject.Folder("Paxi.Node"), "..", "..");
        var included = File.ReadAllLines(Path.Combine(root, ".dockerignore"));
        var folders = Directory.GetDirectories(root).Select(Path.GetFileName).ToList();
        // The script creates its default output folder.
        folders.Remove("dist");
        var named = File.ReadAllText(Path.Combine(root, "deploy", "build-archive"))
            .Split()
            .Where(word => File.Exists(Path.Join(root, word)) || folders.Contains(word))
            .ToList();

        Assert.Contains("LICENSE", named);
        Assert.Contains("hocon", named);
        Assert.All(named, file => Assert.Contains($"!{file}", included));
    }
}
