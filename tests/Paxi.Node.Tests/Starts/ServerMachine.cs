using System.Globalization;
using System.Net;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Cli;
using Paxi.Node.Hosting;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Node.Tests.Starts;

/// <summary>Runs <c>paxi server</c> in this process, and observes it through REST.</summary>
internal sealed class ServerMachine(ReplicaId id, string data) : Machine(id, data)
{
    private static readonly HttpClient s_http = new() { Timeout = Timeout };
    private static readonly TimeSpan s_probeTimeout = TimeSpan.FromSeconds(10);

    private readonly Uri _rest = new($"http://127.0.0.1:{FreePorts.Take(1)[0]}");

    /// <summary>Ends the current run; null if there is none.</summary>
    private Func<Task>? _stop;

    public override bool HasEnded => _stop is not null && Run.IsCompleted;

    public override Task StopAsync() => Interlocked.Exchange(ref _stop, null)?.Invoke() ?? Task.CompletedTask;

    public override async Task<bool> IsReadyAsync() => await ProbeAsync("/health") is not null;

    public override async Task<string?> WhyNotReadyAsync()
    {
        using var timeout = new CancellationTokenSource(s_probeTimeout);
        try
        {
            using var answer = await s_http.GetAsync(new Uri(_rest, "/health"), timeout.Token);
            return answer.StatusCode == HttpStatusCode.ServiceUnavailable
                ? await answer.Content.ReadAsStringAsync(timeout.Token)
                : null;
        }
        catch (Exception fault) when (Polling.IsNoAnswer(fault))
        {
            return null;
        }
    }

    public override async Task<bool> BootstrapAsync(TimeSpan? timeout = null, bool confirmsSingleVoter = false)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var seconds = (timeout ?? Timeout).TotalSeconds.ToString(CultureInfo.InvariantCulture);
        var context = new CliContext(output, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = static _ => throw new NotSupportedException(),
        };
        string[] command = ["bootstrap", "--at", _rest.Authority, "--timeout", seconds, "--json"];
        var status = await PaxiCommandLine.RunAsync(
            confirmsSingleVoter ? [.. command, "--single-voter"] : command, context, CancellationToken.None);
        if (status == 1 && $"{error}".Contains("--single-voter", StringComparison.Ordinal))
        {
            throw new InvalidOperationException($"{error}");
        }

        if (status == 1 && $"{error}".Contains("in which it does not serve", StringComparison.Ordinal))
        {
            return false;
        }

        using var json = status == 0 ? JsonDocument.Parse(output.ToArray()) : throw new TimeoutException($"{error}");
        return json.RootElement.GetProperty("created").GetBoolean();
    }

    public override async Task PutAsync(string key, string value)
    {
        using var content = new StringContent(value);
        using var answer = await s_http.PutAsync(new Uri(_rest, key), content);
        answer.EnsureSuccessStatusCode();
    }

    public override async Task<string?> GetAsync(string key) => await s_http.GetStringAsync(new Uri(_rest, key));

    public override Task RemoveVoterAsync(ReplicaId voter) =>
        s_http.GetStringAsync(new Uri(_rest, $"/members?remove={voter}&wait=90"));

    protected override Task Launch(Setup setup, RecordingConsole log)
    {
        var overrides = new SettingsOverrides { Data = Data };
        var settings = PaxiSettings.Parse("node.hocon", FileOf(setup), overrides);
        var join = setup.JoinsThrough is { } member ? AddressOf(member) : null;
        var source = new CancellationTokenSource();
        _stop = async () =>
        {
            await source.CancelAsync();
            await Task.WhenAny(Run).WaitAsync(Timeout);
            source.Dispose();
        };
        return NodeHost.RunServerAsync(settings, Id, join, log, source.Token);
    }

    protected override Task<string?> DescribeClusterAsync() => ProbeAsync("/members?with=configuration");

    private static string AddressOf(Machine machine) => $"akka.tcp://paxi@127.0.0.1:{machine.Port}";

    private string FileOf(Setup setup)
    {
        List<string> lines = [$"paxi.id = \"{Id}\"", $"paxi {{\n{setup.Settings}\n}}"];
        if (!setup.InheritsProtocol)
        {
            lines.Add($"paxi.algorithm = {setup.Protocol}");
        }

        if (setup.Seeds.Count > 0)
        {
            // As in most deployments, the seed nodes are not spelled as the nodes advertise themselves.
            var seeds = setup.Seeds.Select(static seed => $"\"akka.tcp://paxi@localhost:{seed.Port}\"");
            lines.Add($"akka.cluster.seed-nodes = [{string.Join(", ", seeds)}]");
            lines.Add($"akka.remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = {Port} }}");
        }

        lines.AddRange(setup.Listed.Select(static one => $"paxi.address.\"{one.Id}\" = \"{AddressOf(one)}\""));
        var restKey = setup.Listed.Count == 0 ? "http-address" : $"http-address.\"{Id}\"";
        lines.Add($"paxi.{restKey} = \"http://{_rest.Authority}\"");
        return string.Join('\n', lines);
    }

    /// <summary>The body of a successful answer; otherwise null.</summary>
    private async Task<string?> ProbeAsync(string path)
    {
        using var timeout = new CancellationTokenSource(s_probeTimeout);
        try
        {
            return await s_http.GetStringAsync(new Uri(_rest, path), timeout.Token);
        }
        catch (Exception fault) when (Polling.IsNoAnswer(fault))
        {
            return null;
        }
    }
}
