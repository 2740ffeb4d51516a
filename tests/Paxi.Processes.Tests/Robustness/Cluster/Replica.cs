using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>The host, the addresses and the data directory of a replica.</summary>
internal sealed record Machine(Host Host, string Address, string HttpAddress, string Data)
{
    public static Machine New(Sandbox sandbox, string owner) => On(sandbox, sandbox.Network.AddHost(owner));

    public static Machine On(Sandbox sandbox, Host host) =>
        new(host, host.NewAddress(), host.NewAddress(), sandbox.NewDataDirectory());

    /// <summary>Its own configuration file, which only seeds of maintenance use.</summary>
    public string File => $"{Data}.hocon";

    /// <summary>The host and port that its server announces to its peers.</summary>
    public string AdvertisedIn(Sandbox sandbox) => sandbox.Discovery == Discovery.SeedsWithIps
        ? $"{sandbox.Network.IpOf(Host)}:{Address.Split(':')[1]}"
        : Address;

    /// <summary>The lines of a configuration file that place a replica here.</summary>
    public string Settings(string id) => $"""
        paxi.address."{id}" = "akka.tcp://paxi@{Address}"
        paxi.http-address."{id}" = "http://{HttpAddress}"
        """;
}

/// <summary>One replica ID, over all the processes and machines that it runs on.</summary>
internal sealed class Replica(Sandbox sandbox, string id, string[] options)
{
    /// <summary>A replica that advertises an IP address accepts faults under its name only with credentials.</summary>
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromSeconds(8),
        DefaultRequestHeaders = { { "Authorization", "Bearer robust" } },
    };

    /// <summary>Keeps the <see cref="Supervisor"/> from starting a process while an event starts or ends one.</summary>
    private readonly Lock _gate = new();
    private PaxiProcess? _process;

    /// <summary>When the process started. It is null once the test has ended it, or passed it to a copy.</summary>
    private TimeSpan? _supervisedSince;

    public string Id => id;

    /// <summary>The ID, with a suffix if this is an old machine.</summary>
    public string Name
    {
        get => field ?? id;
        private set;
    }

    public int Zone => Topology.ZoneOf(id);

    public Machine Machine { get; set; } = Machine.New(sandbox, id);

    public Disk Disk { get; } = new(sandbox, id);

    /// <summary>The options of its next start, which say where its configuration comes from.</summary>
    public string[] Options { get; set; } = options;

    public NodeState State
    {
        get;
        set => (field, IsIsolatedSinceStart) = (value, false);
    } = NodeState.Down;

    public bool IsRunning => State is not (NodeState.Down or NodeState.Paused);

    public bool IsIsolatedSinceStart { get; private set; }

    /// <summary>The number of processes that it has had.</summary>
    public int Starts { get; private set; }

    /// <summary>Whether a membership change may have added or removed its vote.</summary>
    public bool IsChanging { get; set; }

    public PaxiProcess Process => _process ?? throw new InvalidOperationException($"{id} was never started.");

    public Uri Rest => new($"http://{Machine.HttpAddress}");

    public static bool HasCrashed(PaxiProcess process) =>
        process.Lines.Any(line => line.Contains("Unhandled", StringComparison.Ordinal));

    /// <param name="once">Options for this start only.</param>
    public void Start(NodeState state = NodeState.Intact, params string[] once)
    {
        using var scope = _gate.EnterScope();
        if (sandbox.Discovery == Discovery.SeedsWithNames && Starts > 0)
        {
            sandbox.Network.ChangeIpAddress(Machine.Host);
        }

        sandbox.Log($"start {Name} at {Machine.Address} ({sandbox.Network.IpOf(Machine.Host)})");
        Starts++;
        State = state;
        IsIsolatedSinceStart = state == NodeState.Isolated;
        string[] identity = sandbox.UsesSeedNodes ? [] : ["--id", id];
        (string, string)[] variables = [.. Disk.Variables, .. SeedNodeFile.Variables(sandbox, id, Machine)];
        _process = sandbox.Start(
            Name, ["server", .. identity, "--data", Machine.Data, "--log-time", "always", .. Options, .. once],
            Machine.Host, sandbox.UsesHook ? [.. variables, AkkaCluster.HookVariable] : variables);
        _supervisedSince = sandbox.Now;
    }

    /// <summary>Restarts a process that has exited by itself, but not within the interval after its start.</summary>
    /// <returns>That process, or null if nothing was restarted.</returns>
    public PaxiProcess? RestartIfExited(TimeSpan interval)
    {
        using var scope = _gate.EnterScope();
        if (sandbox.Now - _supervisedSince >= interval && _process is { HasExited: true } exited)
        {
            Start(State);
            return exited;
        }

        return null;
    }

    /// <summary>Returns a separate replica that keeps the current machine, process and options.</summary>
    public Replica CopyAs(string name)
    {
        var copy = (Replica)MemberwiseClone();
        copy.Name = name;
        EndSupervision();
        return copy;
    }

    /// <summary>Makes the machine silent. Without a router, only killing the process comes close to that.</summary>
    public async Task DisconnectAsync()
    {
        State = NodeState.Down;
        lock (_gate)
        {
            sandbox.Network.Router?.Disconnect(Machine.Host);
        }

        await (sandbox.Network.Router is null ? KillAsync() : Task.CompletedTask);
    }

    /// <summary>Reconnects the machine, and starts the process unless it is still running.</summary>
    public void Recover()
    {
        using var scope = _gate.EnterScope();
        sandbox.Network.Router?.Reconnect(Machine.Host);
        State = NodeState.Intact;
        if (Process.HasExited)
        {
            Start();
        }
    }

    /// <summary>A node with <c>--join</c> may exit while too few voters answer. An operator then tries again.</summary>
    public void StartAgainIfRefused()
    {
        using var scope = _gate.EnterScope();
        if (Process.HasExited && !HasCrashed(Process))
        {
            Start(State);
        }
    }

    public Task KillAsync()
    {
        EndSupervision();
        State = NodeState.Down;
        return Process.KillAsync();
    }

    public async Task StopAsync()
    {
        EndSupervision();
        State = NodeState.Down;
        Process.SendTerminate();
        await sandbox.UntilAsync($"{Name} exits on SIGTERM", () => Task.FromResult(Process.HasExited));
    }

    public bool HasLogged(string text) => Process.Lines.Any(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Returns a client that uses no other replica.</summary>
    public PaxiClient Connect() =>
        new PaxiConnectionOptions { ConnectionString = $"{Machine.Address},timeout=4s", LearnMembers = false }
            .Connect(NullLoggerFactory.Instance);

    /// <summary>Sends a GET, or a PUT if there is a value.</summary>
    /// <exception cref="HttpRequestException">The request did not succeed.</exception>
    public async Task<string> RequestAsync(string path, string? value = null)
    {
        var uri = new Uri(Rest, path);
        using var response = await (value is null ? Http.GetAsync(uri) : Http.PutAsync(uri, new StringContent(value)));
        var body = (await response.Content.ReadAsStringAsync()).Trim();
        return response.IsSuccessStatusCode ? body : throw new HttpRequestException(body, null, response.StatusCode);
    }

    /// <summary>Returns the header <c>Paxi-Voter</c> of <c>/health</c>, or null if there is none.</summary>
    /// <exception cref="HttpRequestException">The replica is not healthy.</exception>
    public async Task<string?> RequestVoterHeaderAsync()
    {
        using var response = await Http.GetAsync(new Uri(Rest, "/health"));
        var headers = response.EnsureSuccessStatusCode().Headers;
        return headers.TryGetValues("Paxi-Voter", out var values) ? values.Single() : null;
    }

    /// <exception cref="HttpRequestException">The replica does not report the metric.</exception>
    public async Task<double> MetricAsync(string name)
    {
        var line = (await RequestAsync("/metrics")).Split('\n').FirstOrDefault(line => line.Split('{', ' ')[0] == name)
            ?? throw new HttpRequestException($"{id} does not report {name}");
        return double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture);
    }

    /// <summary>Returns the response to a GET, or the reason why there is none.</summary>
    public async Task<string> DescribeAsync(string path)
    {
        try
        {
            return await RequestAsync(path);
        }
        catch (Exception fault) when (Sandbox.IsOutage(fault))
        {
            return fault.Message;
        }
    }

    public Task UntilAnswersAsync() => sandbox.RetryAsync($"{id} reports its status", () => Process.HasExited
        ? throw new ExpectationException($"{id} has exited: {string.Join(' ', Process.Lines.TakeLast(1))}")
        : RequestAsync("/status"));

    public Task UntilHealthyAsync() => sandbox.RetryAsync($"{id} is healthy", () => RequestAsync("/health"));

    public Task UntilMovedAsync() => sandbox.RetryAsync($"{id} completes its move", () =>
    {
        StartAgainIfRefused();
        return RequestAsync("/health");
    });

    public Task UntilVotesAsync()
    {
        var (copied, setbacks) = (0.0, 0);
        return sandbox.ExpectAsync($"the new {id} becomes a voter", async () =>
        {
            StartAgainIfRefused();
            if (HasLogged($"{id} votes:"))
            {
                return null;
            }

            var keys = await MetricAsync("paxi_keys");
            (copied, setbacks) = (keys, setbacks + (keys < copied / 2 ? 1 : 0));
            return $"no vote, {keys} keys, the copy began again {setbacks} times, "
                + $"and /health says: {await DescribeAsync("/health")}";
        });
    }

    /// <summary>Lets a procedure get under way: waits until the node has started or exited, but not for long.</summary>
    public Task LetStartAsync() => sandbox.PollAsync(
        TimeSpan.FromSeconds(10),
        () => Task.FromResult(Process.HasExited || Process.Lines.Count > 0 ? null : "no output"));

    private void EndSupervision()
    {
        lock (_gate)
        {
            _supervisedSince = null;
        }
    }
}
