using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>
/// Runs the pods that Kubernetes creates from <c>deploy/kubernetes</c> as local processes, with their arguments,
/// variables, ConfigMaps and readiness probe. Only the places differ: DNS names and ports become ports on loopback,
/// and volumes become directories.
/// </summary>
internal sealed class LocalPods(ControlPlane api, string space) : IAsyncDisposable
{
    private const int MaxPods = 4;

    private static readonly string[] PodPorts = ["4211", "8080", "2379"];

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-pods-").FullName;
    private readonly int[] _ports = FreePorts.Take(MaxPods * PodPorts.Length);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Pod?[] _running = new Pod?[MaxPods];

    private string Core => $"/api/v1/namespaces/{space}";

    /// <summary>The API server refuses unknown and duplicate fields.</summary>
    public async Task ApplyAsync(string file)
    {
        var text = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "kubernetes", file));
        foreach (var document in text.ReplaceLineEndings("\n").Split("\n---\n"))
        {
            var head = Regex.Match(document, @"^apiVersion: (.+)\nkind: (.+)$", RegexOptions.Multiline).Groups;
            var group = head[1].Value == "v1" ? "/api/v1" : $"/apis/{head[1]}";
            var resource = (await api.GetAsync(group))["resources"]!.AsArray()
                .First(resource => (string?)resource!["kind"] == head[2].Value)!["name"];
            await api.SendAsync(HttpMethod.Post,
                $"{group}/namespaces/{space}/{resource}?fieldValidation=Strict", document, "application/yaml");
        }
    }

    public async Task ScaleAsync(int replicas)
    {
        await api.PatchAsync($"/apis/apps/v1/namespaces/{space}/statefulsets/paxi", new { spec = new { replicas } });
        await api.UntilCountAsync($"{Core}/pods", replicas);
    }

    /// <summary>Starts the pods together, and waits until they are ready.</summary>
    public async Task StartAsync(params int[] ordinals)
    {
        await LaunchAsync(ordinals);
        await UntilReadyAsync(ordinals);
    }

    public async Task LaunchAsync(params int[] ordinals)
    {
        foreach (var ordinal in ordinals)
        {
            _running[ordinal] = await StartPodAsync(ordinal);
        }
    }

    public async Task UntilReadyAsync(params int[] ordinals)
    {
        foreach (var (program, _, probe, _) in ordinals.Select(ordinal => _running[ordinal]!))
        {
            await program.UntilAsync("the pod is ready", async () => await _http.GetStringAsync(probe) != "");
        }
    }

    public Task UntilOutputAsync(int ordinal, string text)
    {
        var program = _running[ordinal]!.Program;
        return program.UntilAsync(text, () => Task.FromResult(program.Output.Contains(text, StringComparison.Ordinal)));
    }

    /// <summary>Runs <c>paxi</c> with the variables of the pod, as <c>kubectl exec</c> would.</summary>
    public async Task<string> ExecAsync(int ordinal, params string[] arguments)
    {
        var pod = _running[ordinal]!;
        await using var command = Run(arguments.Select(pod.Mounted), pod.Variables);
        Assert.True(await command.ExitStatusAsync() == 0, command.ToString());
        return command.Output;
    }

    public async Task StopAsync(int ordinal, bool losesVolume = false)
    {
        await _running[ordinal]!.Program.DisposeAsync();
        _running[ordinal] = null;
        if (losesVolume)
        {
            Directory.Delete(VolumeOf(ordinal, "data"), recursive: true);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var pod in _running.OfType<Pod>())
        {
            await pod.Program.DisposeAsync();
        }

        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private static IEnumerable<JsonNode> Items(JsonNode? array) => array!.AsArray().OfType<JsonNode>();

    private static ExternalProgram Run(IEnumerable<string> arguments, Dictionary<string, string> variables)
    {
        var start = new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, "paxi.dll"), .. arguments]);
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment.Remove("DOTNET_GCgen0size");
        foreach (var (name, value) in variables)
        {
            start.Environment[name] = value;
        }

        return new ExternalProgram(start);
    }

    private async Task<Pod> StartPodAsync(int ordinal)
    {
        var spec = (await api.GetAsync($"{Core}/pods/paxi-{ordinal}"))["spec"]!;
        var container = spec["containers"]![0]!;
        var maps = (await api.ListAsync($"{Core}/configmaps")).ToDictionary(
            static map => (string)map["metadata"]!["name"]!, static map => map["data"]!.AsObject());
        var variables = new Dictionary<string, string> { ["HOSTNAME"] = (string)spec["hostname"]! };
        foreach (var variable in Items(container["env"]))
        {
            var isNamespace = (string?)variable["valueFrom"]?["fieldRef"]?["fieldPath"] == "metadata.namespace";
            variables[(string)variable["name"]!] = isNamespace ? space : Local((string)variable["value"]!);
        }

        foreach (var volume in Items(spec["volumes"]).Where(static volume => volume["configMap"] is not null))
        {
            foreach (var (name, text) in maps[(string)volume["configMap"]!["name"]!])
            {
                var path = Path.Combine(VolumeOf(ordinal, (string)volume["name"]!), name);
                await File.WriteAllTextAsync(path, Local(Expanded((string)text!)));
            }
        }

        var arguments = Items(container["args"]).Select(word => Mounted((string)word!));
        var probe = container["readinessProbe"]!["httpGet"]!;
        var port = Items(container["ports"]).Single(port => (string?)port["name"] == (string?)probe["port"]);
        var url = new Uri($"http://127.0.0.1:{PortOf(ordinal, $"{port["containerPort"]}")}{probe["path"]}");
        return new Pod(Run(arguments, variables), variables, url, Mounted);

        string Expanded(string text) => Regex.Replace(text, @"\$\{(\w+)\}", match => variables[match.Groups[1].Value]);

        string Mounted(string word) => Items(container["volumeMounts"])
            .Where(mount => word.Contains($"={mount["mountPath"]}", StringComparison.Ordinal))
            .Select(mount => word.Replace(
                (string)mount["mountPath"]!, VolumeOf(ordinal, (string)mount["name"]!), StringComparison.Ordinal))
            .SingleOrDefault(word);

        string Local(string text) => Regex.Replace(
            text.Replace("\"::\"", "127.0.0.1", StringComparison.Ordinal),
            $@"(?:paxi-(?<pod>\d)\.{spec["subdomain"]}\.{space}\.svc|localhost)(?<gap>:|"", port = )(?<port>\d+)",
            match =>
            {
                var pod = match.Groups["pod"].Success
                    ? int.Parse(match.Groups["pod"].Value, CultureInfo.InvariantCulture)
                    : ordinal;
                return $"127.0.0.1{match.Groups["gap"]}{PortOf(pod, match.Groups["port"].Value)}";
            });
    }

    private int PortOf(int ordinal, string port) => _ports[(ordinal * PodPorts.Length) + Array.IndexOf(PodPorts, port)];

    private string VolumeOf(int ordinal, string name) =>
        Directory.CreateDirectory(Path.Combine(_directory, $"{name}-{ordinal}")).FullName;

    /// <param name="Mounted">Replaces the path of a mount in an argument with that of its directory.</param>
    private sealed record Pod(
        ExternalProgram Program, Dictionary<string, string> Variables, Uri Probe, Func<string, string> Mounted);
}
