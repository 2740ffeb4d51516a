using System.Runtime.CompilerServices;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// The records of the releases, one folder for each. Every folder has samples of stored data. That of the previous
/// release also lists its commands, routes and settings, one on each line. To break one on purpose, delete its line.
/// </summary>
internal static class Released
{
    /// <summary>The release whose programs must keep working.</summary>
    public const string Previous = "1f541300";

    /// <summary>Whether this test run writes the folder of <see cref="Previous"/> from the present sources.</summary>
    public static bool IsRecording => Environment.GetEnvironmentVariable("PAXI_RELEASED") == "write";

    /// <summary>The name of each release: its number, or its commit if it has no number.</summary>
    public static IEnumerable<string> Names => new DirectoryInfo(Folder()).GetDirectories()
        .Select(static folder => folder.Name).Order(StringComparer.Ordinal);

    /// <summary>The root folder of the repository.</summary>
    public static string Repository => Path.GetFullPath(Path.Combine(Folder(), "../../.."));

    /// <summary>Fails with a line for each break of the previous release's file <paramref name="name"/>.</summary>
    /// <param name="broken">Receives the lines of that file.</param>
    public static void AssertKept(
        string name, Func<IEnumerable<string>> present, Func<string[], IEnumerable<string>> broken)
    {
        var file = PathOf(Previous, name);
        if (IsRecording)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllText(file, string.Concat(present().Select(static line => line + "\n")));
        }

        var released = File.ReadAllLines(file);
        Assert.NotEmpty(released);
        var lines = broken(released).ToList();
        Assert.True(lines.Count == 0,
            $"These lines of released/{Previous}/{name} no longer hold. If that is intended, delete them, and add an "
            + $"upgrade step to CHANGELOG.md.\n{string.Join('\n', lines)}");
    }

    /// <summary>Fails when a line of the previous release's file is not in <paramref name="present"/>.</summary>
    public static void AssertKept(string name, IReadOnlyCollection<string> present) =>
        AssertKept(name, () => present, released => released.Except(present).Select(static line => $"{line}: is gone"));

    /// <summary>The releases that have the sample <paramref name="name"/>, which include the previous one.</summary>
    public static List<string> With(string name)
    {
        var releases = Names.Where(release => File.Exists(PathOf(release, name))).ToList();
        Assert.Contains(Previous, releases);
        return releases;
    }

    public static string PathOf(string release, string name) => Path.Combine(Folder(), release, name);

    private static string Folder([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "released");
}
