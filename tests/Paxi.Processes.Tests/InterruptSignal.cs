using System.Runtime.InteropServices;

namespace Paxi.Processes.Tests;

/// <summary>
/// A script's background job ignores SIGINT, its children inherit that, and .NET leaves an ignored signal ignored. So no process
/// that a test starts from there could be interrupted.
/// </summary>
internal static partial class InterruptSignal
{
    private const int Number = 2;

    private const nint Default = 0;
    private const nint Ignored = 1;

    /// <summary>More than a <c>struct sigaction</c> has, which begins with the handler.</summary>
    private const int ActionWords = 64;

    /// <summary>For the processes that are started from now on. A handler stays as it is: no child inherits it.</summary>
    public static void StopIgnoring(int signal = Number)
    {
        var action = new nint[ActionWords];
        if (!OperatingSystem.IsWindows() && ReadAction(signal, 0, action) == 0 && action[0] == Ignored)
        {
            _ = SetHandler(signal, Default);
        }
    }

    [LibraryImport("libc", EntryPoint = "sigaction")]
    private static partial int ReadAction(int signal, nint none, [Out] nint[] action);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);
}
