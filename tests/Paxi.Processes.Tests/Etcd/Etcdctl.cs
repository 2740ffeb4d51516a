using System.Diagnostics;
using Xunit;

namespace Paxi.Processes.Tests.Etcd;

/// <summary>A process of the program <c>etcdctl</c> that is installed. Killed, at the latest, when it is disposed of.</summary>
internal sealed class Etcdctl : IDisposable
{
    private readonly Process _process;
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromSeconds(60));
    private readonly Task<string> _errors;

    public Etcdctl(string endpoints, IEnumerable<string> arguments, string input = "")
    {
        var start = new ProcessStartInfo(
            Program!, ["--endpoints", endpoints, "--command-timeout", "30s", "--dial-timeout", "30s", .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var name in start.Environment.Keys.Where(
            static name => name.StartsWith("ETCDCTL_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(name);
        }

        _process = Process.Start(start)!;
        _errors = _process.StandardError.ReadToEndAsync();
        _process.StandardInput.Write(input);
        _process.StandardInput.Close();
    }

    /// <summary>Null where it is not installed.</summary>
    public static string? Program { get; } = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Select(static directory => Path.Combine(directory, "etcdctl")).FirstOrDefault(File.Exists);

    /// <summary>The next lines that it prints, joined by spaces.</summary>
    public async Task<string> ReadAsync(int lines)
    {
        var read = new List<string>();
        while (read.Count < lines)
        {
            read.Add(await _process.StandardOutput.ReadLineAsync(_patience.Token)
                ?? throw new IOException($"it has ended: {await _errors}"));
        }

        return string.Join(' ', read);
    }

    /// <returns>What it has printed, with spaces between the lines.</returns>
    public async Task<(int Status, string Output, string Errors)> EndAsync()
    {
        var output = await _process.StandardOutput.ReadToEndAsync(_patience.Token);
        await _process.WaitForExitAsync(_patience.Token);
        return (_process.ExitCode, string.Join(' ', output.Split('\n', StringSplitOptions.RemoveEmptyEntries)), await _errors);
    }

    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
        _patience.Dispose();
    }
}

/// <summary>A test that is skipped where <c>etcdctl</c> is not installed.</summary>
internal sealed class EtcdctlFactAttribute : FactAttribute
{
    public EtcdctlFactAttribute() => Skip = Etcdctl.Program is null
        ? "This test needs etcdctl on the PATH. Install it (Debian: etcd-client) to run the test."
        : null;
}
