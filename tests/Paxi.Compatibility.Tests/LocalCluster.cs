using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Node.Hosting;
using Paxi.TestKit.Ports;
using Paxi.Tests;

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
        var addresses = new ClusterAddresses(FreePorts.Take(2 * replicas));
        File.WriteAllText(ConfigFile, addresses.Configuration($"journal = memory\n{settings}"));
        Settings = PaxiSettings.Load(ConfigFile, SettingsOverrides.None);
        Http = new HttpClient { BaseAddress = new Uri(addresses.Http(0)), Timeout = Timeout };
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
        await using var client = PaxiClient.Connect(Settings);
        await new Polling(Timeout).UntilAsync(
            async () => (await client.SendAsync(new Scan(KeyRange.All))).Outcome == Outcome.Done);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _stop.CancelAsync();
        await _running.WaitAsync(Timeout);
        _stop.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private Task UntilHealthyAsync()
    {
        // If the replicas have failed, DisposeAsync throws their exception.
        var polling = new Polling(Timeout) { Ignores = Polling.IsRequestFailure, GivesUp = () => _running.IsCompleted };
        return polling.UntilAsync(async () =>
        {
            using var answer = await Http.GetAsync(new Uri("/health", UriKind.Relative));
            return answer.IsSuccessStatusCode;
        }, "replica 1.1 is healthy");
    }
}
