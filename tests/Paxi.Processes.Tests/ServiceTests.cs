using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>What systemd and a container engine see of the program.</summary>
public sealed class ServiceTests
{
    [LinuxTheory]
    [InlineData("up")]
    public async Task It_says_when_it_is_ready_and_when_it_stops_as_the_process_that_was_started(string verb)
    {
        await using var cluster = new ProcessCluster(1);
        using var service = new Service(cluster, verb);
        await service.UntilToldAsync("READY=1");
        await cluster.PutAsync(0, "k", "v");
        Assert.True(File.Exists(service.ReadyFile));
        Assert.Contains("DOTNET_TieredPGO=0", (await File.ReadAllTextAsync($"/proc/{service.Id}/environ")).Split('\0'));

        using var signal = Process.Start("/bin/sh", ["-c", $"kill -TERM {service.Id}"]);
        await service.UntilToldAsync("STOPPING=1");
        Assert.Equal(0, await service.ExitStatusAsync());
        Assert.False(File.Exists(service.ReadyFile));
    }

    [SmallDiskFact]
    public async Task It_ends_with_status_1_when_its_journal_fails()
    {
        await using var cluster = new ProcessCluster(1);
        using var disk = SmallDisk.Mount(Path.Combine(cluster.Data, cluster.Id(0)), megabytes: 64);
        using var service = new Service(cluster, "server", "--id", "1.1");
        await service.UntilToldAsync("READY=1");
        Assert.DoesNotContain("DOTNET_TieredPGO", await File.ReadAllTextAsync($"/proc/{service.Id}/environ"), StringComparison.Ordinal);

        disk.Fill();
        await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            // The journal has room that it took in advance.
            for (var write = 0; write < 200; write++)
            {
                await cluster.PutAsync(0, "filler", new string('x', 500_000));
            }
        });
        Assert.Equal(1, await service.ExitStatusAsync());
        Assert.Contains("replica 1.1 has failed, so the process ends", await service.Errors, StringComparison.Ordinal);
    }

    private sealed class Service : IDisposable
    {
        private readonly Socket _manager = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(2));
        private readonly Process _process;

        public Service(ProcessCluster cluster, params string[] verb)
        {
            var socket = Path.Combine(cluster.Directory, "notify");
            _manager.Bind(new UnixDomainSocketEndPoint(socket));
            ReadyFile = Path.Combine(cluster.Directory, "ready");
            string[] arguments = [Path.Combine(AppContext.BaseDirectory, "paxi.dll"), .. verb, "--config", cluster.ConfigurationFile];
            var start = new ProcessStartInfo("dotnet", [.. arguments, "--data", cluster.Data])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment = { ["NOTIFY_SOCKET"] = socket, ["PAXI_READY_FILE"] = ReadyFile, ["PAXI_EXIT_ON_FAILURE"] = "1" },
            };
            start.Environment.Remove("DOTNET_TieredPGO");
            _process = Process.Start(start)!;
            _process.BeginOutputReadLine();
            Errors = _process.StandardError.ReadToEndAsync();
        }

        public int Id => _process.Id;

        public string ReadyFile { get; }

        public Task<string> Errors { get; }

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
