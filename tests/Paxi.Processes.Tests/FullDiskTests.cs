using System.Diagnostics;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>A journal that cannot be written stops its replica from answering; it never makes it lie.</summary>
public sealed class FullDiskTests
{
    [SmallDiskFact]
    public async Task A_replica_whose_disk_is_full_stops_answering_until_it_has_space_and_the_others_go_on()
    {
        await using var cluster = new ProcessCluster(3);
        using var disk = SmallDisk.Mount(Path.Combine(cluster.Data, cluster.Id(2)), megabytes: 256);
        await cluster.StartAllAsync();
        await using var clients = RecordedClients.Start(cluster);
        await clients.UntilAcknowledgedAsync(100);

        disk.Fill();
        await cluster.UntilAsync("1.3 gives up", async () =>
        {
            // The journal has room that it took in advance; large values use that up.
            await cluster.PutAsync(0, "filler", new string('x', 500_000));
            return await cluster.StatusAsync(2, static status => status.GetProperty("state").GetString()) == "stopped";
        });
        await clients.UntilAcknowledgedAsync(100);
        Assert.NotEqual("", await cluster.StatusAsync(2, static status => status.GetProperty("reason").GetString()));
        Assert.Contains(cluster[2].Errors, static line => line.Contains("Replica 1.3 has stopped serving", StringComparison.Ordinal));

        disk.Empty();
        await cluster.UntilCaughtUpAsync(2, 0);
        await clients.FinishAsync(0, 1, 2);
    }

    [SmallDiskFact]
    public async Task Writes_that_fill_the_disk_are_refused_and_the_replica_still_restarts()
    {
        await using var cluster = new ProcessCluster(1);
        using var disk = SmallDisk.Mount(Path.Combine(cluster.Data, cluster.Id(0)), megabytes: 128);
        await cluster.StartAllAsync();
        await cluster.UntilPutAsync(0, "kept", "value");
        var refusal = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            for (var key = 0; key < 300; key++)
            {
                await cluster.PutAsync(0, $"k{key}", new string('x', 500_000));
            }
        });
        Assert.Contains("the disk of replica 1.1 has no room", refusal.Message, StringComparison.Ordinal);

        await cluster.KillAsync(0);
        cluster.Start(0);
        await cluster.UntilAsync("it serves reads", async () => await cluster.GetAsync(0, "kept") == "value");

        disk.Resize(megabytes: 512);
        await cluster.UntilPutAsync(0, "more", new string('x', 500_000));
    }
}

/// <summary>Standard output that takes nothing: what was done is done, and the program says so in one line.</summary>
public sealed class FullOutputTests
{
    [LinuxTheory]
    [InlineData(">/dev/full", "No space left on device")]
    [InlineData(">&-", "it is closed")]
    public async Task What_cannot_be_printed_is_told_on_standard_error(string redirection, string reason)
    {
        var paxi = await Process.RunAndCaptureTextAsync("/bin/sh",
        [
            "-c", $"exec \"$0\" \"$@\" {redirection}", Environment.ProcessPath ?? "dotnet",
            Path.Combine(AppContext.BaseDirectory, "paxi.dll"), "--version",
        ]);

        Assert.Equal($"paxi: done, but the output could not be written: {reason}\n", paxi.StandardError);
        Assert.Equal(4, paxi.ExitStatus.ExitCode);
    }
}

/// <summary>A test that needs a disk of its own, which only root may make.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class SmallDiskFactAttribute : FactAttribute
{
    public SmallDiskFactAttribute()
    {
        if (!SmallDisk.CanMount.Value)
        {
            Skip = "This test mounts a tmpfs. Run it on Linux as root, with permission to mount.";
        }
    }
}

/// <summary>A file system in memory of a given size.</summary>
internal sealed class SmallDisk : IDisposable
{
    private static readonly TimeSpan MountTimeout = TimeSpan.FromSeconds(20);

    private readonly string _path;

    private SmallDisk(string path) => _path = path;

    public static Lazy<bool> CanMount { get; } = new(static () =>
    {
        if (!OperatingSystem.IsLinux())
        {
            return false;
        }

        var path = Directory.CreateTempSubdirectory("paxi-mount-").FullName;
        try
        {
            return Run("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", path) && Run("umount", path);
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return false;
        }
        finally
        {
            Directory.Delete(path);
        }
    });

    private string Filler => Path.Combine(_path, "..filler");

    public static SmallDisk Mount(string path, int megabytes)
    {
        Directory.CreateDirectory(path);
        Assert.True(Run("mount", "-t", "tmpfs", "-o", $"size={megabytes}m", "tmpfs", path), $"no tmpfs at {path}");
        return new SmallDisk(path);
    }

    /// <summary>Writes until nothing more fits.</summary>
    public void Fill()
    {
        using var file = new FileStream(Filler, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0);
        var block = new byte[4096];
        try
        {
            while (true)
            {
                file.Write(block);
            }
        }
        catch (IOException)
        {
            // Full.
        }
    }

    public void Resize(int megabytes) => Assert.True(Run("mount", "-o", $"remount,size={megabytes}m", _path));

    public void Empty() => File.Delete(Filler);

    public void Dispose() => Run("umount", "-l", _path);

    private static bool Run(string program, params string[] arguments)
    {
        var status = Process.Run(program, arguments, silent: true, MountTimeout);
        if (status.Canceled)
        {
            throw new TimeoutException($"{program} {string.Join(' ', arguments)} did not end within {MountTimeout.TotalSeconds} s");
        }

        return status.ExitCode == 0;
    }
}
