using Paxi.Tests;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Blocks the syncs of one node through a preloaded library, which needs no privileges.</summary>
internal sealed class Disk(Sandbox sandbox, string name)
{
    private const string Library = "disk.so";

    private const string Source = """
        #include <stdlib.h>
        #include <sys/stat.h>
        #include <sys/syscall.h>
        #include <unistd.h>

        static int sync_when_allowed(long call, int file) {
            for (; access(getenv("DISK_HUNG"), F_OK) == 0; usleep(50000)) mkdir(getenv("DISK_BLOCKED"), 0700);
            return syscall(call, file);
        }

        int fsync(int file) { return sync_when_allowed(SYS_fsync, file); }
        int fdatasync(int file) { return sync_when_allowed(SYS_fdatasync, file); }
        """;

    public (string, string)[] Variables =>
        [("LD_PRELOAD", sandbox.PathOf(Library)), ("DISK_HUNG", Hung), ("DISK_BLOCKED", Blocked)];

    /// <summary>Whether a sync has been blocked. Before that, the node cannot know that its disk hangs.</summary>
    public bool HasBlocked => Directory.Exists(Blocked);

    private string Hung => sandbox.PathOf($"{Sandbox.Data}/{name}.hung");

    private string Blocked => Path.Combine(Hung, "blocked");

    public static async Task CompileAsync(Sandbox sandbox)
    {
        await File.WriteAllTextAsync(sandbox.PathOf("disk.c"), Source);
        await ExternalProgram.RunAsync(
            "cc", "-shared", "-fPIC", "-o", sandbox.PathOf(Library), sandbox.PathOf("disk.c"));
    }

    public void Hang() => Directory.CreateDirectory(Hung);

    /// <summary>Renames the marker, because deleting it would race with the library.</summary>
    public void Resume() => Directory.Move(Hung, Path.Combine(sandbox.NewDataDirectory(), "resumed"));
}
