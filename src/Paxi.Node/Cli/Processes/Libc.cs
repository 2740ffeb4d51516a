using System.Runtime.InteropServices;

namespace Paxi.Node.Cli;

/// <summary>
/// The calls for child processes that .NET has no methods for. The numbers are those of both Linux and macOS.
/// </summary>
internal static unsafe partial class Libc
{
    public const int SigHup = 1;
    public const int SigInt = 2;
    public const int SigQuit = 3;
    public const int SigKill = 9;
    public const int SigTerm = 15;

    /// <summary>The numbers on Linux. On macOS they differ, and the .NET runtime uses SIGUSR1 itself.</summary>
    public const int SigUser1 = 10, SigUser2 = 12;

    public const int NoSuchFile = 2;
    public const int NotExecutableFormat = 8;
    public const int PermissionDenied = 13;

    public const int AnyChild = -1;

    private const int Interrupted = 4;
    private const int SetChildSubreaper = 36;
    private const short SpawnSetsGroup = 0x02;
    private const short SpawnSetsDefaults = 0x04;
    private const short SpawnSetsMask = 0x08;

    /// <summary>A buffer size that fits each of the opaque C structures used here.</summary>
    private const int OpaqueBytes = 1024;

    /// <summary>
    /// Starts a program with no signal blocked and default signal handling. SIGHUP, SIGINT and SIGQUIT stay ignored if
    /// they were when this process started, as under <c>nohup</c>.
    /// </summary>
    /// <param name="redirections">File descriptors of this process, and those that they replace in the child.</param>
    /// <param name="startsGroup">Whether the child gets a new process group.</param>
    /// <returns>0, or the error number.</returns>
    public static int Spawn(
        string file,
        string[] arguments,
        string[] environment,
        (int From, int To)[] redirections,
        out int id,
        bool startsGroup = false)
    {
        var attributes = stackalloc long[OpaqueBytes / sizeof(long)];
        var actions = stackalloc long[OpaqueBytes / sizeof(long)];
        var signals = stackalloc long[OpaqueBytes / sizeof(long)];
        _ = InitAttributes(attributes);
        _ = InitActions(actions);
        _ = SetFlags(attributes, (short)(SpawnSetsDefaults | SpawnSetsMask | (startsGroup ? SpawnSetsGroup : 0)));
        _ = SetMask(attributes, signals);

        // Not sigfillset: it leaves out the two internal signals of glibc, which the child would then ignore.
        new Span<byte>(signals, OpaqueBytes).Fill(0xFF);
        foreach (var signal in (int[])[SigHup, SigInt, SigQuit])
        {
            _ = RemoveSignal(signals, signal);
        }

        _ = SetDefaults(attributes, signals);
        id = 0;
        var error = 0;
        for (var index = 0; index < redirections.Length && error == 0; index++)
        {
            error = AddDuplicate(actions, redirections[index].From, redirections[index].To);
        }

        if (error == 0)
        {
            error = PosixSpawn(out id, file, actions, attributes, [.. arguments, null], [.. environment, null]);
        }

        _ = DestroyActions(actions);
        _ = DestroyAttributes(attributes);
        return error;
    }

    /// <summary>Waits for a child; null if none is left. The status is its exit code, or 128 + the signal.</summary>
    public static (int Id, int Status)? Wait(int child)
    {
        while (true)
        {
            if (WaitForProcess(child, out var status, 0) is > 0 and var id)
            {
                return (id, (status & 0x7F) == 0 ? (status >> 8) & 0xFF : 128 + (status & 0x7F));
            }

            if (Marshal.GetLastPInvokeError() != Interrupted)
            {
                return null;
            }
        }
    }

    /// <summary>Does nothing to a process that has ended or belongs to another user.</summary>
    public static void Signal(int id, int signal) => _ = Kill(id, signal);

    /// <summary>Makes orphaned descendants become children of this process. Only Linux supports it.</summary>
    public static void SetSubreaper(bool isOn) => _ = ProcessControl(SetChildSubreaper, isOn ? 1u : 0u, 0, 0, 0);

    /// <summary>Sets the action for SIGCHLD, or the default for null, and returns the previous one.</summary>
    public static byte[] SetChildSignalAction(byte[]? action)
    {
        var previous = new byte[OpaqueBytes];
        _ = SignalAction(OperatingSystem.IsLinux() ? 17 : 20, action ?? new byte[OpaqueBytes], previous);
        return previous;
    }

    /// <summary>Whether a standard stream is a terminal that sends Ctrl-C to the group of this process.</summary>
    public static bool IsInForeground() =>
        Enumerable.Range(0, 3).Any(static descriptor => ForegroundGroup(descriptor) == GroupOf(0));

    public static bool IsInOwnGroup(int id) => GroupOf(id) == GroupOf(0);

    /// <summary>The settings of the terminal at standard input; null if there is none.</summary>
    public static byte[]? ReadTerminal()
    {
        var settings = new byte[OpaqueBytes];
        return GetTerminal(0, settings) == 0 ? settings : null;
    }

    public static void WriteTerminal(byte[] settings) => _ = SetTerminal(0, 0, settings);

    [LibraryImport("libc", EntryPoint = "posix_spawn", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int PosixSpawn(
        out int id, string file, void* actions, void* attributes, [In] string?[] arguments, [In] string?[] environment);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_init")]
    private static partial int InitAttributes(void* attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_destroy")]
    private static partial int DestroyAttributes(void* attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    private static partial int SetFlags(void* attributes, short flags);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigmask")]
    private static partial int SetMask(void* attributes, void* signals);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigdefault")]
    private static partial int SetDefaults(void* attributes, void* signals);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    private static partial int InitActions(void* actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    private static partial int DestroyActions(void* actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    private static partial int AddDuplicate(void* actions, int from, int to);

    [LibraryImport("libc", EntryPoint = "sigdelset")]
    private static partial int RemoveSignal(void* signals, int signal);

    [LibraryImport("libc", EntryPoint = "sigaction")]
    private static partial int SignalAction(int signal, [In] byte[] action, [Out] byte[] previous);

    [LibraryImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    private static partial int WaitForProcess(int id, out int status, int options);

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int id, int signal);

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int ProcessControl(int option, nuint value, nuint third, nuint fourth, nuint fifth);

    [LibraryImport("libc", EntryPoint = "getpgid")]
    private static partial int GroupOf(int id);

    [LibraryImport("libc", EntryPoint = "tcgetpgrp")]
    private static partial int ForegroundGroup(int descriptor);

    [LibraryImport("libc", EntryPoint = "tcgetattr")]
    private static partial int GetTerminal(int descriptor, [Out] byte[] settings);

    [LibraryImport("libc", EntryPoint = "tcsetattr")]
    private static partial int SetTerminal(int descriptor, int when, [In] byte[] settings);
}
