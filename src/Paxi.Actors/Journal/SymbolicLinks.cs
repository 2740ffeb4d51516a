namespace Paxi.Actors.Journal;

/// <summary>
/// Follows symbolic links as the operating system does. <see cref="File.ResolveLinkTarget"/> joins a relative target
/// to the link's path as text, which names another file if the target has <c>..</c> and that path has a link.
/// </summary>
internal static class SymbolicLinks
{
    /// <summary>The limit of Linux, which ends a cycle.</summary>
    private const int MaxLinks = 40;

    /// <returns>The full path without links. The file does not have to exist.</returns>
    public static string Resolve(string path)
    {
        var linksLeft = MaxLinks;
        return Follow("", Path.GetFullPath(path), ref linksLeft);
    }

    /// <param name="directory">Where a relative path starts. It has no links.</param>
    private static string Follow(string directory, string path, ref int linksLeft)
    {
        var root = Path.GetPathRoot(path) ?? "";
        var current = root.Length > 0 ? root : directory;
        foreach (var name in path[root.Length..].Split([Path.DirectorySeparatorChar, Path.AltDirectorySeparatorChar]))
        {
            var next = Path.GetFullPath(Path.Join(current, name));
            if (linksLeft > 0 && Path.Exists(next) && new FileInfo(next).LinkTarget is { } target)
            {
                linksLeft--;
                next = Follow(current, target, ref linksLeft);
            }

            current = Path.TrimEndingDirectorySeparator(next);
        }

        return current;
    }
}
