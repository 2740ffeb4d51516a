using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Paxi.Upgrade;

/// <summary>
/// Three replicas as processes, on free ports of the loopback interface, with journals in a directory of their own.
/// </summary>
internal sealed class Replicas : IAsyncDisposable
{
    public const int Count = 3;

    private const int MaxLines = 200;
    private const int Terminate = 15;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-upgrade-").FullName;
    private readonly int[] _ports;
    private readonly Process?[] _running = new Process?[Count];
    private readonly ConcurrentBag<Process> _all = [];
    private readonly ConcurrentQueue<string> _said = new();

    public Replicas(string algorithm)
    {
        Algorithm = algorithm;
        _ports = FreePorts(2 * Count);
        // Snapshots come often, so that whoever was away is sent one by the other build.
        var text = new StringBuilder(
            $"paxi {{\n  algorithm = {algorithm}\n  snapshot {{ every-slots = 2000, retain-slots = 200 }}\n");
        for (var index = 0; index < Count; index++)
        {
            text.Append(CultureInfo.InvariantCulture,
                $"  address.\"{Id(index)}\" = \"akka.tcp://paxi@127.0.0.1:{_ports[index]}\"\n");
            text.Append(CultureInfo.InvariantCulture,
                $"  http-address.\"{Id(index)}\" = \"http://127.0.0.1:{_ports[Count + index]}\"\n");
        }

        File.WriteAllText(Configuration, text.Append("}\n").ToString());
    }

    public string Algorithm { get; }

    public string Configuration => Path.Combine(_directory, "cluster.hocon");

    public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(15) };

    public static string Id(int index) => $"1.{index + 1}";

    /// <summary>
    /// Whether a request got no answer. A replica opens and closes its port once before it serves, and
    /// <see cref="HttpClient"/> does not wrap the exception of a connection that this resets.
    /// </summary>
    public static bool IsNoAnswer(Exception fault) =>
        fault is HttpRequestException or SocketException or OperationCanceledException;

    public static async Task UntilAsync(string what, Func<Task<bool>> isSo)
    {
        var clock = Stopwatch.StartNew();
        while (!await isSo())
        {
            if (clock.Elapsed > Patience)
            {
                throw new UpgradeException($"not within {Patience.TotalSeconds:0} s: {what}");
            }

            await Task.Delay(50);
        }
    }

    public Uri Rest(int index, string path) => new($"http://127.0.0.1:{_ports[Count + index]}/{path}");

    public Process Run(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet", [program, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // Young processes on few cores compile more than they work; profiles are worth their time only to those that
        // run for long.
        start.Environment["DOTNET_TieredPGO"] = "0";
        var process = Process.Start(start)!;
        _all.Add(process);
        process.ErrorDataReceived += (_, line) => Keep(line.Data);
        process.BeginErrorReadLine();
        return process;
    }

    /// <summary>Runs a subcommand against these replicas, and returns its JSON.</summary>
    public async Task<(int Status, string Output)> CallAsync(string program, params string[] arguments)
    {
        var process = Run(program, [.. arguments, "--json", "--config", Configuration]);
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, output);
    }

    public void Start(int index, string program)
    {
        var data = Path.Combine(_directory, "data");
        var process = Run(program, "server", "--id", Id(index), "--config", Configuration, "--data", data);
        process.OutputDataReceived += (_, line) => Keep(line.Data is null ? null : $"[{Id(index)}] {line.Data}");
        process.BeginOutputReadLine();
        _running[index] = process;
    }

    /// <summary>Until it serves.</summary>
    public Task UntilReadyAsync(int index) => UntilAsync($"{Id(index)} is ready", async () =>
    {
        if (_running[index] is { HasExited: true } ended)
        {
            throw new UpgradeException(
                $"{Id(index)} ended with status {ended.ExitCode}; last said: {string.Join(" | ", _said.TakeLast(5))}");
        }

        return await GetAsync(index, "health") is not null;
    });

    /// <summary>SIGTERM, as an operator or a service manager does it.</summary>
    public async Task StopAsync(int index)
    {
        var process = _running[index]!;
        if (Signal(process.Id, Terminate) != 0)
        {
            throw new UpgradeException($"{Id(index)} had ended by itself");
        }

        using var patience = new CancellationTokenSource(Patience);
        await process.WaitForExitAsync(patience.Token);
    }

    public void Kill(int index)
    {
        _running[index]!.Kill();
        _running[index]!.WaitForExit();
    }

    public void KillAll()
    {
        foreach (var process in _all.Where(static process => !process.HasExited))
        {
            process.Kill();
        }
    }

    /// <summary>A linearizable read; 0 when the key is absent, null without an answer.</summary>
    public async Task<long?> ReadAsync(int index, string key) =>
        await GetAsync(index, key) is { } text ? text.Length == 0 ? 0 : long.Parse(text, CultureInfo.InvariantCulture)
            : null;

    /// <summary>What a replica keeps of a key in its own state, the oldest first; null without an answer.</summary>
    public async Task<long[]?> VersionsAsync(int index, string key) =>
        await GetAsync(index, $"history?key={key}") is { } text
            ? JsonSerializer.Deserialize<byte[][]>(text)!.Select(Parse).ToArray()
            : null;

    public async ValueTask DisposeAsync()
    {
        KillAll();
        foreach (var process in _all)
        {
            await process.WaitForExitAsync();
            process.Dispose();
        }

        Http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task<string?> GetAsync(int index, string path)
    {
        try
        {
            using var answer = await Http.GetAsync(Rest(index, path));
            return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync() : null;
        }
        catch (Exception broken) when (IsNoAnswer(broken))
        {
            return null;
        }
    }

    private static long Parse(byte[] value) => long.Parse(value, CultureInfo.InvariantCulture);

    private void Keep(string? line)
    {
        if (!string.IsNullOrWhiteSpace(line))
        {
            _said.Enqueue(line);
            while (_said.Count > MaxLines)
            {
                _said.TryDequeue(out _);
            }
        }
    }

    /// <summary>
    /// Below those that the kernel gives to outgoing connections: while a replica is away, none of the many that are
    /// tried may take its port.
    /// </summary>
    private static int[] FreePorts(int count)
    {
        var ports = new HashSet<int>();
        while (ports.Count < count)
        {
            var port = Random.Shared.Next(15_000, 32_000);
            try
            {
                using var listener = new TcpListener(IPAddress.Loopback, port);
                listener.Start();
                ports.Add(port);
            }
            catch (SocketException)
            {
                // Somebody listens there.
            }
        }

        return [.. ports];
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Signal(int process, int signal);
}
