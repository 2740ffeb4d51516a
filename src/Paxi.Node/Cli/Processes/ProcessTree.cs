using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Paxi.Node.Cli;

/// <summary>Finds the descendants of a process.</summary>
internal static class ProcessTree
{
    /// <summary>Whether <c>/proc</c> is mounted and shows the process IDs of this process's namespace.</summary>
    public static bool IsVisible => OperatingSystem.IsLinux()
        && new FileInfo("/proc/self").LinkTarget == Environment.ProcessId.ToString(CultureInfo.InvariantCulture);

    /// <summary>The descendants of this process, parents first. Needs <see cref="IsVisible"/>.</summary>
    /// <param name="excluded">Processes to leave out, with their descendants.</param>
    public static List<int> Descendants(IReadOnlySet<int> excluded)
    {
        var children = Directory.EnumerateDirectories("/proc")
            .Select(static path => int.TryParse(Path.GetFileName(path), out var id) ? id : 0)
            .Where(id => id != 0 && id != Environment.ProcessId && !excluded.Contains(id))
            .ToLookup(ParentOf);
        var found = children[Environment.ProcessId].ToList();
        for (var at = 0; at < found.Count; at++)
        {
            found.AddRange(children[found[at]]);
        }

        return found;
    }

    /// <summary>Kills a process and those descendants whose parents still run. It works on every platform.</summary>
    public static void KillAttached(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            process.Kill(entireProcessTree: true);
        }
        catch (Exception fault)
            when (fault is Win32Exception or AggregateException or ArgumentException or InvalidOperationException)
        {
            // It has ended, or belongs to another user.
        }
    }

    /// <summary>Returns 0 for a process that has ended or is hidden.</summary>
    private static int ParentOf(int id)
    {
        try
        {
            // The line is "ID (NAME) STATE PARENT ...", and the name may contain any character.
            var line = File.ReadAllText(string.Create(CultureInfo.InvariantCulture, $"/proc/{id}/stat"));
            return line[(line.LastIndexOf(')') + 1)..].Split(' ', 4) is [_, _, var parent, _]
                ? int.Parse(parent, CultureInfo.InvariantCulture)
                : 0;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
