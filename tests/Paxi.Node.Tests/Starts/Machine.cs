using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;

namespace Paxi.Node.Tests.Starts;

/// <summary>
/// A machine with its own disk and address, which runs one replica. It uses only what an operator or an application
/// can use, so that the scenarios do not depend on how a host starts.
/// </summary>
/// <param name="data">The setting <c>paxi.data</c>.</param>
internal abstract class Machine(ReplicaId id, string data)
{
    /// <summary>Suffices on a heavily loaded machine. Only a failing test waits for all of it.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    private RecordingConsole _log = new();

    public ReplicaId Id => id;

    public int Port { get; private set; } = FreePorts.Take(1)[0];

    /// <summary>The file in which a node records that it was refused.</summary>
    public string RefusalFile => Path.Combine(data, $"{id}.refused");

    /// <summary>The log of the latest start.</summary>
    public IReadOnlyList<string> Log => _log.Lines;

    public IEnumerable<string> Warnings => Log.Where(static line => line.StartsWith('!'));

    /// <summary>The message of the <see cref="ConfigurationException"/> that ended the latest start, if any.</summary>
    public string? Refusal => (Run.Exception?.InnerException as ConfigurationException)?.Message;

    /// <summary>Whether the process would have exited.</summary>
    public abstract bool HasEnded { get; }

    protected string Data => data;

    /// <summary>Fails if the latest start does.</summary>
    protected Task Run { get; private set; } = Task.CompletedTask;

    private string Volume => $"{data}-volume";

    /// <summary>Stops the previous run, and begins a new one without waiting for it.</summary>
    public async Task StartAsync(Setup setup)
    {
        await StopAsync();
        _log = new RecordingConsole();
        Run = Launch(setup with { Settings = $"client.timeout = 90s\n{setup.Settings}" }, _log);
    }

    /// <summary>Does nothing if the machine is stopped.</summary>
    public abstract Task StopAsync();

    /// <summary>Stops the machine, and replaces its disk with an empty one.</summary>
    public async Task WipeAsync()
    {
        await StopAsync();
        Directory.Delete(data, recursive: true);
    }

    /// <summary>Stops the machine, and hides its data, as if its volume were missing at the next start.</summary>
    public async Task UnmountAsync()
    {
        await StopAsync();
        Directory.Move(data, Volume);
    }

    /// <summary>Stops the machine, and undoes <see cref="UnmountAsync"/>.</summary>
    public async Task MountAsync()
    {
        await WipeAsync();
        Directory.Move(Volume, data);
    }

    /// <summary>Takes effect at the next start.</summary>
    public void ChangeAddress() => Port = FreePorts.Take(1)[0];

    public bool HasLogged(string text) => Log.Any(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Why the host has refused or stopped the replica; null if it has not.</summary>
    public virtual Task<string?> WhyStoppedAsync() => Task.FromResult(Refusal);

    public abstract Task<bool> IsReadyAsync();

    /// <summary>The reason of a failed health check; null if the check passes or gets no answer.</summary>
    public abstract Task<string?> WhyNotReadyAsync();

    /// <summary>Requests a new cluster at this machine.</summary>
    /// <returns>False if the cluster existed before.</returns>
    /// <exception cref="TimeoutException">The message says what is missing.</exception>
    /// <exception cref="InvalidOperationException">A lone founder needs the confirmation.</exception>
    public abstract Task<bool> BootstrapAsync(TimeSpan? timeout = null, bool confirmsSingleVoter = false);

    public async Task<bool> VotesAsync() => await IsReadyAsync() && (await VotersAsync())?.Contains(id) == true;

    /// <summary>The voters that this replica knows; null if it does not answer, or while they are changing.</summary>
    public async Task<ReplicaId[]?> VotersAsync()
    {
        if (await DescribeClusterAsync() is not { } text)
        {
            return null;
        }

        using var json = JsonDocument.Parse(text);
        var voters = json.RootElement.GetProperty("voters");
        return voters.GetArrayLength() == 0 || json.RootElement.GetProperty("before").GetArrayLength() > 0
            ? null
            : [.. voters.EnumerateArray().Select(static voter => ReplicaId.Parse(voter.GetString()!)).Order()];
    }

    /// <summary>The value of a shared setting with which the replica runs; null for the default.</summary>
    public async Task<string?> SettingAsync(string key)
    {
        using var json = JsonDocument.Parse(await RequireDescriptionAsync());
        return json.RootElement.GetProperty("settings").TryGetProperty(key, out var value) ? value.GetString() : null;
    }

    public async Task<ulong> ClusterIdAsync() => ClusterInfo.Parse(await RequireDescriptionAsync())!.Deployment;

    public abstract Task PutAsync(string key, string value);

    public abstract Task<string?> GetAsync(string key);

    public abstract Task RemoveVoterAsync(ReplicaId voter);

    public override string ToString() => $"{id} at port {Port}:\n{_log}\n{Run.Exception?.InnerException}";

    protected abstract Task Launch(Setup setup, RecordingConsole log);

    /// <summary>The JSON that the replica gives to clients and joining nodes; null if it does not answer.</summary>
    protected abstract Task<string?> DescribeClusterAsync();

    private async Task<string> RequireDescriptionAsync() =>
        await DescribeClusterAsync() ?? throw new InvalidOperationException($"{id} does not answer");
}
