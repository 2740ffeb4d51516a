using System.Diagnostics;
using System.Threading.Channels;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests.Etcd;

/// <summary>A process of the program <c>etcdctl</c> that is installed. Killed, at the latest, when it is disposed of.</summary>
internal sealed class Etcdctl : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TestProcess _process;
    private readonly Channel<string> _unread = Channel.CreateUnbounded<string>();

    public Etcdctl(string endpoints, IEnumerable<string> arguments, string input = "")
    {
        var start = new ProcessStartInfo(
            Program!, ["--endpoints", endpoints, "--command-timeout", "30s", "--dial-timeout", "30s", .. arguments]);
        _process = new TestProcess(
            start, line => _ = line is null ? _unread.Writer.TryComplete() : _unread.Writer.TryWrite(line));
        _process.Input.Write(input);
        _process.Input.Close();
    }

    /// <summary>Null where it is not installed.</summary>
    public static string? Program { get; } = ExternalProgram.Find("etcdctl");

    /// <summary>The next lines that it prints, joined by spaces.</summary>
    public async Task<string> ReadAsync(int lines)
    {
        var read = new List<string>();
        while (read.Count < lines)
        {
            read.Add(await _unread.Reader.WaitToReadAsync().AsTask().WaitAsync(Timeout)
                ? await _unread.Reader.ReadAsync()
                : throw new IOException($"etcdctl has exited: {(await EndAsync()).Errors}"));
        }

        return string.Join(' ', read);
    }

    /// <returns>What it has printed, with spaces between the lines.</returns>
    public async Task<(int Status, string Output, string Errors)> EndAsync()
    {
        var status = await _process.ExitStatusAsync(Timeout);
        var output = await _unread.Reader.ReadAllAsync().Where(line => line != "").ToListAsync();
        return (status, string.Join(' ', output), string.Concat(_process.Errors.Select(line => line + "\n")));
    }

    public void Dispose()
    {
        _process.KillTree();
        _process.Close();
    }
}

/// <summary>A test that is skipped where <c>etcdctl</c> is not installed.</summary>
internal sealed class EtcdctlFactAttribute : FactAttribute
{
    public EtcdctlFactAttribute() => Skip = Etcdctl.Program is null
        ? "This test needs etcdctl on the PATH. Install it (Debian: etcd-client) to run the test."
        : null;
}
