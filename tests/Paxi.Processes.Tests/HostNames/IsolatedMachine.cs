using System.Diagnostics;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests.HostNames;

/// <summary>
/// Network and mount namespaces with their own resolver files. The machine has the addresses 10.9.0.1, 10.8.0.1 and
/// fd00::1 on a link that leads nowhere, and a name server that never answers.
/// </summary>
internal sealed class IsolatedMachine : IAsyncDisposable
{
    private const string Network = """
        ip link set lo up
        ip link add near type veth peer name far
        ip link set near up
        ip link set far up
        ip address add 10.9.0.1/24 dev near
        ip address add 10.8.0.1/24 dev near
        ip address add fd00::1/64 dev near nodad
        ip neighbour add 10.9.0.53 lladdr 02:00:00:00:00:53 dev near
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-names-").FullName;
    private readonly List<TestProcess> _processes = [];

    public static string? SkipReason { get; } = LinuxFactAttribute.SkipReason
        ?? (IsSupported() ? null : "This test needs iproute2, IPv6 and the permission to create namespaces.");

    /// <summary>The start of a command that runs on the machine, in its directory.</summary>
    private string Enter => $"exec nsenter -t {_processes[0].Id} -U -n -m -w --preserve-credentials";

    /// <param name="hosts">The content of <c>/etc/hosts</c>, which is at first the only source of names.</param>
    public Task BootAsync(string hosts)
    {
        Write("hosts", hosts + "\n");
        Resolve("files", "");
        var script = $"""
            {Network}
            for file in hosts resolv.conf nsswitch.conf; do mount --bind $file /etc/$file; done
            echo booted
            exec cat
            """;
        _processes.Add(new TestProcess(
            new ProcessStartInfo("unshare", ["-rnm", "sh", "-ec", script]) { WorkingDirectory = _directory }));
        return UntilAsync(_processes[0], "booted");
    }

    /// <param name="sources">The order of <c>files</c> and <c>dns</c>.</param>
    /// <param name="options">How long the resolver waits for the name server.</param>
    public void Resolve(string sources, string options)
    {
        Write("nsswitch.conf", $"hosts: {sources}\n");
        Write("resolv.conf", $"nameserver 10.9.0.53\nsearch .\noptions {options}\n");
    }

    public void Write(string file, string text) => File.WriteAllText(Path.Combine(_directory, file), text);

    /// <summary>Starts <c>paxi</c>, and waits until it prints the text.</summary>
    public Task StartAsync(string arguments, string until, string variables = "") =>
        UntilAsync(Start(arguments, variables), until);

    /// <summary>Runs <c>paxi</c>, checks its exit status, and returns its output.</summary>
    public async Task<string> RunAsync(string arguments, int status = 0, string variables = "")
    {
        var process = Start(arguments, variables);
        var actual = await process.ExitStatusAsync(Timeout);
        var output = string.Join('\n', process.Lines);
        Assert.True(actual == status, $"paxi {arguments} exited with {actual}:\n{output}");
        return output;
    }

    /// <summary>The local addresses at which the port is open, in order.</summary>
    public async Task<string[]> ListenersAsync(int port) =>
    [
        .. (await ExternalProgram.RunAsync("sh", "-c", $"{Enter} ss -Hltn sport = :{port}")).Split('\n')
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[3])
            .Order(StringComparer.Ordinal),
    ];

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            await process.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    private static bool IsSupported()
    {
        var trial = Process.Run(
            "sh", ["-c", "unshare -rnm sh -ec \"$0\" 2>/dev/null", $"{Network}\nmount --bind /etc/hosts /etc/hosts"]);
        return trial.ExitCode == 0;
    }

    private static Task UntilAsync(TestProcess process, string text) => process.UntilOutputAsync(text, Timeout);

    private PaxiProcess Start(string arguments, string variables)
    {
        var process = PaxiProcess.StartInScript($"{Enter} env -u PAXI_AT {variables} \"$@\"", arguments.Split(' '));
        _processes.Add(process);
        return process;
    }
}

/// <summary>A test that is skipped where an <see cref="IsolatedMachine"/> cannot be created.</summary>
internal sealed class IsolatedFactAttribute : FactAttribute
{
    public IsolatedFactAttribute() => Skip = IsolatedMachine.SkipReason;
}

/// <inheritdoc cref="IsolatedFactAttribute"/>
internal sealed class IsolatedTheoryAttribute : TheoryAttribute
{
    public IsolatedTheoryAttribute() => Skip = IsolatedMachine.SkipReason;
}
