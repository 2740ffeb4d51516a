using System.Runtime.CompilerServices;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// The records of the releases, one folder for each. A record is written once, from the sources of its release, with
/// the release number in PAXI_WRITE_RELEASED. A line is removed only when the project breaks that promise on purpose.
/// </summary>
internal static class Released
{
    private const string Indent = "  ";

    /// <summary>The release that this test run records; null in an ordinary run.</summary>
    public static string? Recording => Environment.GetEnvironmentVariable("PAXI_WRITE_RELEASED") switch
    {
        null or "" => null,
        var number when Version.TryParse(number, out var version) && version.Build >= 0 => number,
        var other => throw new InvalidOperationException(
            $"PAXI_WRITE_RELEASED is '{other}'. Set it to the number of the release, such as 1.2.3."),
    };

    /// <summary>The release numbers, oldest first.</summary>
    public static IEnumerable<string> Numbers =>
        new DirectoryInfo(Folder()).GetDirectories().Select(static folder => folder.Name).OrderBy(Version.Parse);

    /// <summary>The root folder of the repository.</summary>
    public static string Repository => Path.GetFullPath(Path.Combine(Folder(), "../../.."));

    /// <summary>
    /// Fails with a line for each broken promise in the file <paramref name="name"/> of any release. Once a release has
    /// that file, every later release must have it too.
    /// </summary>
    /// <param name="broken">Receives the lines of one release's file.</param>
    public static void AssertKept(
        string name, Func<IEnumerable<string>> present, Func<string[], IEnumerable<string>> broken)
    {
        if (Recording is { } recording)
        {
            Directory.CreateDirectory(Path.Combine(Folder(), recording));
            File.WriteAllText(PathOf(recording, name), string.Concat(present().Select(static line => line + "\n")));
        }

        foreach (var number in NumbersSince(name))
        {
            var released = File.ReadAllLines(PathOf(number, name));
            Assert.NotEmpty(released);
            var lines = broken(released).ToList();
            Assert.True(lines.Count == 0,
                $"{lines.Count} promises of {number} in {name} are broken:\n{string.Join('\n', lines)}");
        }
    }

    /// <summary>Fails when a line of a release's file is not in <paramref name="present"/>.</summary>
    public static void AssertKept(string name, IReadOnlyCollection<string> present) =>
        AssertKept(name, () => present, released => released.Except(present).Select(static line => $"{line}: is gone"));

    /// <summary>The first release that has the file <paramref name="name"/>, and all later ones.</summary>
    public static List<string> NumbersSince(string name)
    {
        var numbers = Numbers.SkipWhile(number => !File.Exists(PathOf(number, name))).ToList();
        Assert.True(numbers.Count > 0, $"No release has a file {name}.");
        return numbers;
    }

    public static string PathOf(string number, string name) => Path.Combine(Folder(), number, name);

    public static IEnumerable<string> Write(IReadOnlyDictionary<string, SortedSet<string>> groups) =>
        groups.SelectMany(static group => group.Value.Select(static line => Indent + line).Prepend(group.Key));

    public static SortedDictionary<string, SortedSet<string>> Group(IEnumerable<string> lines)
    {
        var groups = new SortedDictionary<string, SortedSet<string>>(StringComparer.Ordinal);
        var last = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var line in lines)
        {
            if (line.StartsWith(Indent, StringComparison.Ordinal))
            {
                last.Add(line[Indent.Length..]);
            }
            else
            {
                groups[line] = last = new SortedSet<string>(StringComparer.Ordinal);
            }
        }

        return groups;
    }

    private static string Folder([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "released");
}
