using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>What systemd and a container engine see of the program.</summary>
public sealed class ServiceTests
{
    [LinuxTheory]
    [InlineData("up")]
    public async Task It_says_when_it_is_ready_and_when_it_stops(string verb)
    {
        await using var cluster = new ProcessCluster(1);
        using var service = new Service(cluster, verb);
        await service.UntilToldAsync("READY=1");
        await cluster.PutAsync(0, "k", "v");
        Assert.True(File.Exists(service.ReadyFile));

        service.Signal(PosixSignal.SIGTERM);
        await service.UntilToldAsync("STOPPING=1");
        Assert.Equal(0, await service.ExitStatusAsync());
        Assert.False(File.Exists(service.ReadyFile));
    }

    [LinuxFact]
    public async Task It_keeps_running_without_a_quorum_and_is_ready_only_with_one()
    {
        await using var cluster = new ProcessCluster(2, algorithm: "abd");
        using var service = new Service(cluster, "server", "--id", "1.1");
        cluster.Start(1);
        await cluster.BootstrapAsync();
        await service.UntilToldAsync("READY=1");

        await cluster.KillAsync(1);
        await service.UntilToldAsync("STATUS=no quorum: 1.2 cannot vote or cannot be reached");
        await cluster.UntilAsync("the ready file is gone", () => Task.FromResult(!File.Exists(service.ReadyFile)));

        cluster.Start(1);
        await service.UntilToldAsync("READY=1");
    }

    [LinuxFact]
    public async Task SIGHUP_reloads_and_does_not_stop_it()
    {
        // The tests may run under nohup.
        InterruptSignal.StopIgnoring(signal: 1);
        await using var cluster = new ProcessCluster(1);
        using var service = new Service("exec \"$@\" >log", cluster, ["server", "--id", "1.1"]);
        await cluster.BootstrapAsync();
        await service.UntilToldAsync("READY=1");

        service.Signal(PosixSignal.SIGHUP);

        await cluster.UntilAsync("the reload is logged", async () =>
            (await File.ReadAllTextAsync(Path.Combine(cluster.Directory, "log")))
                .Contains("no access rules to reload", StringComparison.Ordinal));
        await cluster.PutAsync(0, "k", "v");
    }

    [LinuxFact]
    public async Task An_argument_that_is_not_UTF8_is_refused()
    {
        await using var cluster = new ProcessCluster(1);
        using var put = new Service("exec \"$@\" \"$(printf 'k\\375')\" value", cluster, ["put"]);

        Assert.Equal(2, await put.ExitStatusAsync());
        Assert.Contains("not valid UTF-8", await put.Errors, StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task A_blocked_output_does_not_keep_it_from_stopping()
    {
        // dd fills a pipe that nobody reads, and fails when it is full.
        const string Launcher = """
            mkfifo output && exec 3<>output || exit
            dd if=/dev/zero of=output bs=4096 count=1024 oflag=nonblock
            exec "$@" >&3 2>&3
            """;
        await using var cluster = new ProcessCluster(1);
        using var service = new Service(Launcher, cluster, ["server", "--id", "1.1", "--log-level", "debug"]);
        await cluster.BootstrapAsync();
        await service.UntilToldAsync("READY=1");

        service.Signal(PosixSignal.SIGTERM);

        Assert.Equal(0, await service.ExitStatusAsync());
    }

    [LinuxFact]
    public async Task It_does_not_load_RocksDB_from_the_current_directory()
    {
        await using var cluster = new ProcessCluster(1);
        foreach (var library in Directory.GetFiles(Path.Combine(
            AppContext.BaseDirectory, "runtimes", $"linux-{RuntimeInformation.ProcessArchitecture}".ToLowerInvariant(),
            "native"), "librocksdb*"))
        {
            File.Copy(library, Path.Combine(cluster.Directory, Path.GetFileName(library)));
        }

        using var service = new Service(cluster, "server", "--id", "1.1");
        await cluster.BootstrapAsync();
        await service.UntilToldAsync("READY=1");

        var mapped = (await File.ReadAllLinesAsync($"/proc/{service.Id}/maps"))
            .Where(static line => line.Contains("librocksdb", StringComparison.Ordinal)).ToList();
        Assert.NotEmpty(mapped);
        Assert.DoesNotContain(mapped, line => line.Contains(cluster.Directory, StringComparison.Ordinal));
        Assert.Equal(cluster.Directory, new DirectoryInfo($"/proc/{service.Id}/cwd").LinkTarget);
    }

    [Fact]
    public async Task Without_RocksDB_it_ends_with_one_line_and_status_2()
    {
        await using var cluster = new ProcessCluster(1);
        var program = Directory.CreateDirectory(Path.Combine(cluster.Directory, "program")).FullName;
        foreach (var file in Directory.GetFiles(AppContext.BaseDirectory).Where(
            static file => Path.GetExtension(file) is ".dll" or ".json"))
        {
            File.Copy(file, Path.Combine(program, Path.GetFileName(file)));
        }

        string[] arguments = ["server", "--id", "1.1", "--config", cluster.ConfigurationFile, "--data", cluster.Data];
        await using var process = PaxiProcess.StartProgram(Path.Combine(program, "paxi.dll"), arguments);

        Assert.Equal(2, await process.ExitStatusAsync(TimeSpan.FromMinutes(2)));
        Assert.Contains("RocksDB library cannot be loaded", Assert.Single(process.Errors), StringComparison.Ordinal);
        Assert.False(Directory.Exists(cluster.Data));
    }

    [LinuxFact]
    public async Task It_ends_with_status_1_when_its_journal_fails()
    {
        await using var cluster = new ProcessCluster(1);
        using var service = new Service(cluster, "server", "--id", "1.1");
        await cluster.BootstrapAsync();
        await service.UntilToldAsync("READY=1");

        Directory.Move(Path.Combine(cluster.Data, cluster.Id(0), "db"), Path.Combine(cluster.Data, "moved"));
        await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            // The journal fails when it has to create its next file.
            for (var write = 0; write < 200; write++)
            {
                await cluster.PutAsync(0, "filler", new string('x', 500_000));
            }
        });
        Assert.Equal(1, await service.ExitStatusAsync());
        Assert.Contains("replica 1.1 has failed, so the process exits", await service.Errors, StringComparison.Ordinal);
    }

    private sealed class Service : IDisposable
    {
        private readonly Socket _manager = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(2));
        private readonly Process _process;

        public Service(ProcessCluster cluster, params string[] verb)
            : this("exec \"$@\"", cluster, verb)
        {
        }

        /// <param name="launcher">A shell script that gets the command line as its arguments.</param>
        public Service(string launcher, ProcessCluster cluster, string[] verb)
        {
            var socket = Path.Combine(cluster.Directory, "notify");
            _manager.Bind(new UnixDomainSocketEndPoint(socket));
            ReadyFile = Path.Combine(cluster.Directory, "ready");
            string[] arguments = [Path.Combine(AppContext.BaseDirectory, "paxi.dll"), .. verb, "--config", cluster.ConfigurationFile];
            var start = new ProcessStartInfo(
                "/bin/sh", ["-c", launcher, "-", "dotnet", .. arguments, "--data", cluster.Data])
            {
                WorkingDirectory = cluster.Directory,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment = { ["NOTIFY_SOCKET"] = socket, ["PAXI_READY_FILE"] = ReadyFile, ["PAXI_EXIT_ON_FAILURE"] = "1" },
            };
            _process = Process.Start(start)!;
            _process.BeginOutputReadLine();
            Errors = _process.StandardError.ReadToEndAsync();
        }

        public int Id => _process.Id;

        public string ReadyFile { get; }

        public Task<string> Errors { get; }

        public void Signal(PosixSignal signal) => _process.Signal(signal);

        public async Task UntilToldAsync(string state)
        {
            var datagram = new byte[4096];
            for (var told = ""; !told.Split('\n').Contains(state);)
            {
                told = Encoding.UTF8.GetString(datagram, 0, await _manager.ReceiveAsync(datagram, _patience.Token));
            }
        }

        public async Task<int> ExitStatusAsync()
        {
            await _process.WaitForExitAsync(_patience.Token);
            return _process.ExitCode;
        }

        public void Dispose()
        {
            _process.Kill();
            _process.WaitForExit();
            _process.Dispose();
            _manager.Dispose();
            _patience.Dispose();
        }
    }
}
