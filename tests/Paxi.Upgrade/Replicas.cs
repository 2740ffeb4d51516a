using System.Collections.Concurrent;
using System.Diagnostics;
using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Text.Json;
using Paxi.Tests;

namespace Paxi.Upgrade;

/// <summary>
/// Three replicas as processes, on free ports of the loopback interface, with journals in a directory of their own.
/// </summary>
internal sealed class Replicas : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-upgrade-").FullName;
    private readonly Deployment _deployment;
    private readonly TestProcess[] _running = new TestProcess[Deployment.Count];
    private readonly ConcurrentBag<TestProcess> _all = [];

    public Replicas(Deployment deployment)
    {
        _deployment = deployment;
        File.WriteAllText(ClientFile, deployment.ClientFile);
        if (deployment.Sample is { } sample)
        {
            using var archive = new GZipStream(File.OpenRead(sample), CompressionMode.Decompress);
            TarFile.ExtractToDirectory(archive, _directory, overwriteFiles: false);
        }
    }

    public bool HasSample => _deployment.Sample is not null;

    public string Algorithm => _deployment.Algorithm;

    public string Name => _deployment.Name;

    public string ClientFile => Path.Combine(_directory, "client.hocon");

    public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(15) };

    public static Task UntilAsync(string what, Func<Task<bool>> holds) =>
        new Polling(WaitTimeout).UntilAsync(holds, what);

    public string Id(int index) => _deployment.Addresses.Id(index);

    public Uri Rest(int index, string path) => new($"{_deployment.Addresses.Http(index)}/{path}");

    /// <summary>Starts a subcommand as a client of these replicas.</summary>
    /// <param name="onOutput">Receives each line of standard output, and null at its end.</param>
    public TestProcess Run(string program, string[] arguments, Action<string?>? onOutput = null) =>
        Launch([program, .. arguments, "--config", ClientFile], onOutput);

    /// <summary>Runs a subcommand against these replicas, and returns its JSON.</summary>
    public async Task<(int Status, string Output)> CallAsync(string program, params string[] arguments)
    {
        var process = Run(program, [.. arguments, "--json"]);
        return (await process.ExitStatusAsync(Timeout.InfiniteTimeSpan), string.Join('\n', process.Output));
    }

    /// <summary>Starts a replica with the file that suits the program.</summary>
    public void Start(int index, string program)
    {
        var file = Path.Combine(_directory, $"{Id(index)}.hocon");
        File.WriteAllText(file, _deployment.FileOf(index));
        _running[index] = Launch([program, "server", "--config", file, "--data", Path.Combine(_directory, "data")]);
    }

    public Task UntilReadyAsync(int index) => UntilAsync($"{Id(index)} is ready", async () =>
    {
        await ThrowIfExitedAsync(index);
        return await GetAsync(index, "health") is not null;
    });

    public async Task StopAsync(int index)
    {
        await ThrowIfExitedAsync(index);
        _running[index].SendTerminate();
        await _running[index].ExitStatusAsync(WaitTimeout);
    }

    public Task KillAsync(int index) => _running[index].KillAsync();

    public void KillAll()
    {
        foreach (var process in _all.Where(static process => !process.HasExited))
        {
            process.KillTree();
        }
    }

    /// <summary>A linearizable read; 0 when the key is absent, null without an answer.</summary>
    public async Task<long?> ReadAsync(int index, string key) =>
        await GetAsync(index, key) is { } text ? text.Length == 0 ? 0 : long.Parse(text, CultureInfo.InvariantCulture)
            : null;

    /// <summary>The feature level of the replica's epoch.</summary>
    public async Task<int> LevelAsync(int index)
    {
        using var status = JsonDocument.Parse(await Http.GetStringAsync(Rest(index, "status")));
        var level = status.RootElement.GetProperty("roles").GetProperty("epochs").GetProperty("level");
        return int.Parse(level.ToString(), CultureInfo.InvariantCulture);
    }

    /// <summary>The keys of the sample that the replica does not return with their recorded values.</summary>
    public async Task<List<string>> FindChangedSampleKeysAsync(int index)
    {
        var changed = new List<string>();
        foreach (var line in await File.ReadAllLinesAsync(Path.Combine(_directory, "expected")))
        {
            var fields = line.Split('\t');
            if (await GetAsync(index, fields[0]) != fields[1])
            {
                changed.Add(fields[0]);
            }
        }

        return changed;
    }

    /// <summary>Waits until all replicas have the same versions of the key. Returns null if they never do.</summary>
    /// <param name="report">Receives the difference.</param>
    public async Task<long[]?> FindCommonVersionsAsync(string key, Action<string> report)
    {
        var versions = new long[Deployment.Count][];
        try
        {
            await UntilAsync("", async () =>
            {
                for (var index = 0; index < Deployment.Count; index++)
                {
                    versions[index] = await VersionsAsync(index, key) ?? [-1];
                }

                return versions.All(one => one.SequenceEqual(versions[0]));
            });
            return versions[0];
        }
        catch (TimeoutException)
        {
            var texts = versions.Select(static one => string.Join(' ', one));
            report($"the replicas differ in {key}: {string.Join("; ", texts)}");
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _all)
        {
            await process.DisposeAsync();
        }

        Http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>What a replica keeps of a key in its own state, the oldest first; null without an answer.</summary>
    private async Task<long[]?> VersionsAsync(int index, string key) =>
        await GetAsync(index, $"history?key={key}") is { } text
            ? JsonSerializer.Deserialize<byte[][]>(text)!.Select(Parse).ToArray()
            : null;

    private async Task<string?> GetAsync(int index, string path)
    {
        try
        {
            using var answer = await Http.GetAsync(Rest(index, path));
            return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync() : null;
        }
        catch (Exception broken) when (Polling.IsNoAnswer(broken))
        {
            return null;
        }
    }

    private TestProcess Launch(string[] arguments, Action<string?>? onOutput = null)
    {
        var start = new ProcessStartInfo("dotnet", arguments);
        // Profile-guided compilation only slows down short processes.
        start.Environment["DOTNET_TieredPGO"] = "0";
        var process = new TestProcess(start, onOutput);
        _all.Add(process);
        return process;
    }

    private static long Parse(byte[] value) => long.Parse(value, CultureInfo.InvariantCulture);

    private async Task ThrowIfExitedAsync(int index)
    {
        if (_running[index] is { HasExited: true } process)
        {
            throw new UpgradeException($"{Id(index)} exited with status {await process.ExitStatusAsync(WaitTimeout)}; "
                + $"its last output: {string.Join(" | ", process.Lines.TakeLast(5))}");
        }
    }
}
