using System.Globalization;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>The addresses and the data directory of a replica.</summary>
internal sealed record Machine(string Address, string HttpAddress, string Data)
{
    public static Machine New(Sandbox sandbox) =>
        new(Sandbox.NewAddress(), Sandbox.NewAddress(), sandbox.NewDataDirectory());

    /// <summary>The lines of a configuration file that place a replica here.</summary>
    public string Settings(string id) => $"""
        paxi.address."{id}" = "akka.tcp://paxi@{Address}"
        paxi.http-address."{id}" = "http://{HttpAddress}"
        """;
}

/// <summary>One replica ID, over all the processes and machines that it runs on.</summary>
internal sealed class Replica(Sandbox sandbox, string id, string[] options)
{
    private static readonly HttpClient Http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(8) };

    private PaxiProcess? _process;

    public string Id => id;

    public int Zone => int.Parse(id.Split('.')[0], CultureInfo.InvariantCulture);

    public Machine Machine { get; set; } = Machine.New(sandbox);

    public Disk Disk { get; } = new(sandbox, id);

    /// <summary>The options of its next start, which say where its configuration comes from.</summary>
    public string[] Options { get; set; } = options;

    public NodeState State { get; set; } = NodeState.Down;

    /// <summary>Whether a membership change may have added or removed its vote.</summary>
    public bool IsChanging { get; set; }

    public PaxiProcess Process => _process ?? throw new InvalidOperationException($"{id} was never started.");

    public Uri Rest => new($"http://{Machine.HttpAddress}");

    public void Start(NodeState state = NodeState.Intact)
    {
        sandbox.Log($"start {id} at {Machine.Address}");
        State = state;
        _process = sandbox.Start(
            id, ["server", "--id", id, "--data", Machine.Data, "--log-time", "always", .. Options], Disk.Variables);
    }

    /// <summary>A node with <c>--join</c> may exit while too few voters answer. An operator then tries again.</summary>
    public void StartAgainIfRefused()
    {
        if (Process.HasExited && Process.Lines.All(line => !line.Contains("Unhandled", StringComparison.Ordinal)))
        {
            Start(State);
        }
    }

    public Task KillAsync()
    {
        State = NodeState.Down;
        return Process.KillAsync();
    }

    public async Task StopAsync()
    {
        State = NodeState.Down;
        Process.SendTerminate();
        await sandbox.UntilAsync($"{id} exits on SIGTERM", () => Task.FromResult(Process.HasExited));
    }

    public bool HasLogged(string text) => Process.Lines.Any(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Sends a GET, or a PUT if there is a value.</summary>
    /// <exception cref="HttpRequestException">The request did not succeed.</exception>
    public async Task<string> RequestAsync(string path, string? value = null)
    {
        var uri = new Uri(Rest, path);
        using var response = await (value is null ? Http.GetAsync(uri) : Http.PutAsync(uri, new StringContent(value)));
        var body = (await response.Content.ReadAsStringAsync()).Trim();
        return response.IsSuccessStatusCode ? body : throw new HttpRequestException(body, null, response.StatusCode);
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

    public Task UntilHealthyAsync() => sandbox.RetryAsync($"{id} is healthy", () => RequestAsync("/health"));

    public Task UntilVotesAsync() => sandbox.ExpectAsync($"the new {id} becomes a voter", async () =>
    {
        StartAgainIfRefused();
        return HasLogged($"{id} votes:") ? null : $"no vote, and /health says: {await DescribeAsync("/health")}";
    });

    /// <summary>Lets a procedure get under way: waits until the node has started or exited, but not for long.</summary>
    public Task LetStartAsync() => sandbox.PollAsync(
        TimeSpan.FromSeconds(10),
        () => Task.FromResult(Process.HasExited || Process.Lines.Count > 0 ? null : "no output"));
}
