using System.Net.Sockets;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Node.Hosting;
using Paxi.TestKit;

namespace Paxi.Compatibility.Tests;

/// <summary>Replicas in this process, as <c>paxi up</c> runs them, by default with journals in memory.</summary>
internal sealed class LocalCluster : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly string _folder = Directory.CreateTempSubdirectory("paxi-compatibility-").FullName;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    private LocalCluster(int replicas, string settings)
    {
        var ports = FreePorts.Take(2 * replicas);
        var addresses = Enumerable.Range(0, replicas).Select(index =>
            $"address.\"1.{index + 1}\" = \"akka.tcp://paxi@127.0.0.1:{ports[index]}\"\n"
            + $"http-address.\"1.{index + 1}\" = \"http://127.0.0.1:{ports[replicas + index]}\"\n");
        File.WriteAllText(ConfigFile, $"paxi {{\njournal = memory\n{settings}\n{string.Concat(addresses)}}}");
        Settings = PaxiSettings.Load(ConfigFile, SettingsOverrides.None);
        Http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{ports[replicas]}"), Timeout = Timeout };
        _running = Task.Run(() => NodeHost.RunUpAsync(Settings, new SilentConsole(), _stop.Token));
    }

    public string ConfigFile => Path.Combine(_folder, "cluster.hocon");

    public PaxiSettings Settings { get; }

    /// <summary>A client for the REST port of replica 1.1.</summary>
    public HttpClient Http { get; }

    /// <summary>Returns when replica 1.1 reports that it is healthy.</summary>
    /// <param name="settings">HOCON for the section <c>paxi</c>.</param>
    public static async Task<LocalCluster> StartAsync(int replicas, string settings)
    {
        var cluster = new LocalCluster(replicas, settings);
        try
        {
            await cluster.UntilHealthyAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns when scans, watches and leases are served.</summary>
    public async Task UntilRevisionsBeginAsync()
    {
        using var timeout = new CancellationTokenSource(Timeout);
        await using var client = PaxiClient.Connect(Settings);
        while ((await client.SendAsync(new Scan(KeyRange.All), timeout.Token)).Outcome != Outcome.Done)
        {
            await Task.Delay(25, timeout.Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _stop.CancelAsync();
        await _running.WaitAsync(Timeout);
        _stop.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task UntilHealthyAsync()
    {
        using var timeout = new CancellationTokenSource(Timeout);
        while (!_running.IsCompleted)
        {
            try
            {
                using var answer = await Http.GetAsync(new Uri("/health", UriKind.Relative), timeout.Token);
                if (answer.IsSuccessStatusCode)
                {
                    return;
                }
            }
            catch (Exception fault) when (fault is HttpRequestException or SocketException)
            {
                // The port is not open yet.
            }

            await Task.Delay(25, timeout.Token);
        }

        await _running;
        throw new InvalidOperationException("The replicas stopped before they were healthy.");
    }
}
