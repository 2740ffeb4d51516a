using System.Runtime.InteropServices;
using Paxi.Actors.Remoting;

namespace Paxi.Node.Hosting;

/// <summary>The process's limit of open files. The runtime has already raised the soft limit to the hard one.</summary>
internal static partial class OpenFileLimit
{
    private const int FewClients = 1000;
    // The values of RLIMIT_NOFILE.
    private const int LinuxResource = 7;
    private const int BsdResource = 8;

    /// <summary>Returns <see cref="int.MaxValue"/> if the system has no such limit.</summary>
    public static int Read() =>
        !OperatingSystem.IsWindows()
        && GetLimit(OperatingSystem.IsLinux() ? LinuxResource : BsdResource, out var limit) == 0
            ? int.CreateSaturating(limit.Soft)
            : int.MaxValue;

    /// <summary>Returns null if the limit leaves room for enough clients.</summary>
    public static string? WarningFor(ConnectionBudget budget) => budget.MaxClients >= FewClients
        ? null
        : $"this process may open only {budget.OpenFiles} files, so it accepts at most {budget.MaxClients} "
            + "client connections; raise the limit to 65536 (ulimit -n, or LimitNOFILE under systemd)";

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int GetLimit(int resource, out Limit limit);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limit(nuint Soft, nuint Hard);
}
