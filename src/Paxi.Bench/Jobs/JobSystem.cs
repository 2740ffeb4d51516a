using System.Diagnostics;
using System.Net.Http.Json;
using Paxi.Bench.Processes;

namespace Paxi.Bench.Jobs;

/// <summary>
/// Three local members of one system, and its interfaces: HTTP, a .NET client and a command. Calls go to the first
/// member. The methods that list return the number of keys under <see cref="JobData.Prefix"/>.
/// </summary>
/// <param name="directory">An empty directory for the data and the backup.</param>
internal abstract class JobSystem(string directory) : IAsyncDisposable
{
    protected const int Members = 3;

    /// <summary>A key outside the prefix, which shows whether the cluster serves.</summary>
    protected const string Probe = "probe";

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly HttpClient _http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };

    /// <summary>The highest peak of resident memory among the running members; 0 if it is not known.</summary>
    public long PeakBytes => Group?.Processes.Select(static one => PeakOf(one.Id)).DefaultIfEmpty().Max() ?? 0;

    /// <summary>Null before the first start.</summary>
    protected abstract ProcessGroup? Group { get; }

    protected abstract Uri HttpAddress { get; }

    protected string DataDirectory { get; } = Path.Combine(directory, "data");

    protected string BackupFile { get; } = Path.Combine(directory, "backup");

    /// <summary>Starts a new cluster, and does not wait until it serves.</summary>
    public abstract Task CreateAsync(CancellationToken cancellationToken);

    /// <summary>Starts a new cluster with the keys of the backup.</summary>
    public abstract Task RestoreAsync(CancellationToken cancellationToken);

    /// <summary>Creates the .NET client, and reads one key with it.</summary>
    public abstract Task ConnectAsync(CancellationToken cancellationToken);

    public abstract Task PutByHttpAsync((string Key, string Value)[] entries, CancellationToken cancellationToken);

    public abstract Task PutByClientAsync((string Key, string Value)[] entries, CancellationToken cancellationToken);

    public abstract Task<int> ListByHttpAsync(CancellationToken cancellationToken);

    public abstract Task<int> ListByClientAsync(CancellationToken cancellationToken);

    public abstract Task BackUpAsync(CancellationToken cancellationToken);

    public abstract Task DeletePrefixAsync(CancellationToken cancellationToken);

    public async Task<int> ListByCommandAsync(CancellationToken cancellationToken)
    {
        var keys = 0;
        await RunCommandAsync(
            ["get", JobData.Prefix, "--prefix"],
            line => keys += line.StartsWith(JobData.Prefix, StringComparison.Ordinal) ? 1 : 0,
            cancellationToken);
        return keys;
    }

    public async Task GetByCommandAsync(string key, string value, CancellationToken cancellationToken)
    {
        var isFound = false;
        await RunCommandAsync(
            ["get", key], line => isFound |= line.Contains(value, StringComparison.Ordinal), cancellationToken);
        if (!isFound)
        {
            throw new BenchException($"the command did not print the value of {key}");
        }
    }

    /// <summary>Repeats a write until the cluster accepts it.</summary>
    /// <exception cref="BenchException">A member has exited.</exception>
    public async Task UntilWrittenAsync(CancellationToken cancellationToken)
    {
        while (!Group!.Death.IsCompleted)
        {
            try
            {
                await WriteProbeAsync(cancellationToken);
                return;
            }
            catch (HttpRequestException)
            {
                await Task.Delay(s_pollInterval, cancellationToken);
            }
        }

        throw await Group.Death;
    }

    public Task KillAsync() => Group is { } group
        ? Task.WhenAll(Enumerable.Range(0, Members).Where(group.IsRunning).Select(group.KillAsync))
        : Task.CompletedTask;

    /// <summary>Starts the killed members with their data.</summary>
    public void Restart()
    {
        for (var member = 0; member < Members; member++)
        {
            Group!.Start(member);
        }
    }

    /// <summary>Kills the members, and deletes their data.</summary>
    public async Task WipeAsync()
    {
        await DisconnectAsync();
        await KillAsync();
        if (Directory.Exists(DataDirectory))
        {
            Directory.Delete(DataDirectory, recursive: true);
        }
    }

    public abstract ValueTask DisconnectAsync();

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await DisconnectAsync();
        await KillAsync();
        await DisposeClusterAsync();
    }

    /// <exception cref="BenchException">The command has failed.</exception>
    protected static async Task FinishAsync(ChildProcess command, CancellationToken cancellationToken)
    {
        await using (command)
        {
            await command.Exited.WaitAsync(cancellationToken);
            if (command.ExitCode != 0)
            {
                throw ProcessMonitor.Death("the command", command);
            }
        }
    }

    protected abstract ValueTask DisposeClusterAsync();

    protected abstract Task WriteProbeAsync(CancellationToken cancellationToken);

    /// <summary>Runs the system's command against this cluster.</summary>
    /// <param name="onLine">Gets each line of standard output.</param>
    protected abstract Task RunCommandAsync(
        string[] arguments, Action<string>? onLine, CancellationToken cancellationToken);

    /// <param name="body">Is sent as JSON; null for none.</param>
    /// <exception cref="HttpRequestException">There is no answer, or its status is not a success.</exception>
    protected async Task<byte[]> SendAsync(
        HttpMethod method, string path, object? body, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(method, new Uri(HttpAddress, path));
        request.Content = body is null ? null : JsonContent.Create(body);
        await (request.Content?.LoadIntoBufferAsync(cancellationToken) ?? Task.CompletedTask);
        using var response = await _http.SendAsync(request, cancellationToken);
        if (!response.IsSuccessStatusCode)
        {
            var reason = await response.Content.ReadAsStringAsync(cancellationToken);
            throw new HttpRequestException($"{method} {path} got the status {(int)response.StatusCode}: {reason}");
        }

        return await response.Content.ReadAsByteArrayAsync(cancellationToken);
    }

    private static long PeakOf(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            return process.PeakWorkingSet64;
        }
        catch (Exception gone) when (gone is ArgumentException or InvalidOperationException)
        {
            return 0;
        }
    }
}
