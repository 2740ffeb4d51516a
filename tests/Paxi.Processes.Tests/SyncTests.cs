using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>The page cache outlives a killed process, so only counting the syncs finds a missing one.</summary>
public sealed class SyncTests
{
    /// <summary>Appends a byte to the file <c>SYNCS</c> after each sync of a write-ahead log of RocksDB.</summary>
    private const string Counter = """
        #include <fcntl.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <sys/syscall.h>
        #include <unistd.h>

        static int sync_and_count(long call, int file) {
            if (syscall(call, file) != 0) return -1;
            char descriptor[64], name[4096];
            sprintf(descriptor, "/proc/self/fd/%d", file);
            ssize_t end = readlink(descriptor, name, sizeof name);
            if (end < 4 || strncmp(name + end - 4, ".log", 4) != 0) return 0;
            int count = open(getenv("SYNCS"), O_WRONLY | O_APPEND);
            int result = write(count, "s", 1) == 1 ? 0 : -1;
            close(count);
            return result;
        }

        int fsync(int file) { return sync_and_count(SYS_fsync, file); }
        int fdatasync(int file) { return sync_and_count(SYS_fdatasync, file); }
        """;

    [ProgramFact("cc")]
    public Task Paxos_syncs_each_write_before_it_answers() => CheckAsync("paxos");

    [ProgramFact("cc")]
    public Task Raft_syncs_each_write_before_it_answers() => CheckAsync("raft");

    [ProgramFact("cc")]
    public Task WPaxos_syncs_each_write_before_it_answers() => CheckAsync("wpaxos");

    private static async Task CheckAsync(string algorithm)
    {
        await using var cluster = new ProcessCluster(1, algorithm: algorithm);
        var (source, library, syncs) = (PathOf("count.c"), PathOf("count.so"), PathOf("syncs"));
        await File.WriteAllTextAsync(source, Counter);
        await File.WriteAllTextAsync(syncs, "");
        await ExternalProgram.RunAsync("cc", "-shared", "-fPIC", "-o", library, source);
        cluster.StartWithVariables(0, ("LD_PRELOAD", library), ("SYNCS", syncs));
        await cluster.BootstrapAsync();
        await cluster.UntilReadyAsync();

        // The key exists after the first write, so no promise is synced for the others.
        for (var write = 0; write < 30; write++)
        {
            var before = new FileInfo(syncs).Length;
            await cluster.PutAsync(0, "k", $"v{write}");
            Assert.True(new FileInfo(syncs).Length > before, $"write {write} was acknowledged without a sync");
        }

        string PathOf(string name) => Path.Combine(cluster.Directory, name);
    }
}
