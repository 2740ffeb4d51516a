using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Administration;
using Paxi.Node.Common;

namespace Paxi.Bench.Processes;

/// <summary>Runs one <c>paxi server</c> process for each replica. They never outlive this process.</summary>
internal sealed class LocalCluster : IAsyncDisposable
{
    /// <summary>Allows for many replicas that start at once on a busy machine.</summary>
    private static readonly TimeSpan s_bootstrapTimeout = TimeSpan.FromMinutes(5);

    private readonly ReplicaId[] _ids;
    private readonly CancellationTokenSource _disposed = new();
    private readonly TaskCompletionSource _created = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private LocalCluster(Func<ReplicaId, string> configOf, PaxiSettings settings, PaxiBuild build, bool bootstraps)
    {
        (Settings, _ids) = (settings, [.. settings.Ids.Order()]);
        Group = new ProcessGroup("replica", _ids.Length, index => Start(_ids[index], configOf(_ids[index]), build));
        Death = bootstraps ? Task.WhenAny(Group.Death, BootstrapAsync(_disposed.Token)).Unwrap() : Group.Death;
    }

    public PaxiSettings Settings { get; }

    /// <summary>The replicas, in the order of their IDs.</summary>
    public ProcessGroup Group { get; }

    /// <summary>The names and process IDs of the running replicas, ordered by replica ID.</summary>
    public IReadOnlyList<(string Name, int Id)> Processes => Group.Processes;

    /// <summary>Completes when this class has created the cluster, or need not do that.</summary>
    public Task Created => _created.Task;

    /// <summary>Completes when a replica exits unexpectedly, or if the cluster cannot be created.</summary>
    public Task<BenchException> Death { get; }

    /// <summary>Starts all replicas and creates their cluster, but does not wait for either.</summary>
    /// <param name="configPath">The file that <paramref name="settings"/> came from.</param>
    /// <param name="settings">Supplies the algorithm, the kind of journal and the data directory.</param>
    public static LocalCluster Start(string configPath, PaxiSettings settings, PaxiBuild build) =>
        new(_ => configPath, settings, build, bootstraps: true);

    /// <summary>Starts replicas whose cluster the caller creates. <see cref="Created"/> never completes.</summary>
    public static LocalCluster StartEmpty(string configPath, PaxiSettings settings, PaxiBuild build) =>
        new(_ => configPath, settings, build, bootstraps: false);

    /// <summary>Starts all replicas, each with its own configuration file.</summary>
    public static LocalCluster Start(Func<ReplicaId, string> configOf, PaxiSettings settings, PaxiBuild build) =>
        new(configOf, settings, build, bootstraps: true);

    public bool IsRunning(ReplicaId id) => Array.IndexOf(_ids, id) is >= 0 and var index && Group.IsRunning(index);

    /// <summary>Crashes a replica with SIGKILL. This does not invalidate the run.</summary>
    /// <exception cref="BenchException">The replica is not running.</exception>
    public async Task KillAsync(ReplicaId id)
    {
        if (!IsRunning(id))
        {
            throw new BenchException($"replica {id} cannot be killed: it is not running");
        }

        await Group.KillAsync(Array.IndexOf(_ids, id));
    }

    /// <summary>Restarts a killed replica with its journal, and does not wait until it is ready.</summary>
    /// <exception cref="BenchException">The replica is still running.</exception>
    public void Restart(ReplicaId id)
    {
        if (IsRunning(id))
        {
            throw new BenchException($"replica {id} cannot be restarted: it is still running");
        }

        Group.Start(Array.IndexOf(_ids, id));
    }

    /// <summary>Runs <paramref name="work"/> until it completes or a replica dies.</summary>
    /// <exception cref="BenchException">A replica died; the work was cancelled.</exception>
    public Task<T> WhileAliveAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancellation) =>
        ProcessMonitor.RunWhileAliveAsync(Death, work, cancellation);

    public async ValueTask DisposeAsync()
    {
        await _disposed.CancelAsync();
        await Group.DisposeAsync();
    }

    /// <returns>Its own failure, or else that of a replica.</returns>
    private async Task<BenchException> BootstrapAsync(CancellationToken cancellation)
    {
        try
        {
            // Replicas whose journals are in memory create their cluster themselves.
            if (Settings.Journal == JournalKind.Disk
                && await BootstrapClient.TryAsync(Settings, s_bootstrapTimeout, cancellation) is { } problem)
            {
                return new BenchException(problem);
            }

            _created.SetResult();
        }
        catch (OperationCanceledException)
        {
            // The run has ended.
        }

        return await Group.Death;
    }

    private ChildProcess Start(ReplicaId id, string config, PaxiBuild build) => build.Start(id.ToString(),
    [
        "server", "--id", id.ToString(), "--config", config, "--algorithm", Settings.Algorithm,
        "--journal", Settings.Journal == JournalKind.Disk ? "disk" : "memory", "--data", Settings.DataDirectory,
        .. ProtocolFile() is { } file ? ["--protocol", file] : Array.Empty<string>(),
    ]);

    /// <summary>A replica of a built-in protocol needs the file too if the settings have a section for it.</summary>
    private string? ProtocolFile() => (Settings.Section.GetValue("protocol").GetObject()?.Items.Keys.ToList() ?? [])
        .Prepend(Settings.Algorithm)
        .Select(KnownProtocols.FileOf)
        .FirstOrDefault(static file => file is not null);
}
