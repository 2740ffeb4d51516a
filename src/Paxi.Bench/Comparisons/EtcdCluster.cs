using Paxi.Bench.Processes;
using Paxi.Node.Common;
using Paxi.TestKit.Ports;

namespace Paxi.Bench.Comparisons;

/// <summary>A cluster of local etcd processes, with new data directories and etcd's default settings.</summary>
internal sealed class EtcdCluster : IAsyncDisposable
{
    private static readonly TimeSpan VersionTimeout = TimeSpan.FromSeconds(60);

    private EtcdCluster(IReadOnlyList<Uri> clients, IReadOnlyList<string[]> memberArguments, ProcessGroup group) =>
        (Clients, MemberArguments, Group) = (clients, memberArguments, group);

    /// <summary>The client URL of each member.</summary>
    public IReadOnlyList<Uri> Clients { get; }

    /// <summary>The arguments that identify each member and its data, for the server and for a restore.</summary>
    public IReadOnlyList<string[]> MemberArguments { get; }

    public ProcessGroup Group { get; }

    public IReadOnlyList<(string Name, int Id)> Processes => Group.Processes;

    /// <summary>Completes when a member exits, with an error that has its name and last lines of output.</summary>
    public Task<BenchException> Death => Group.Death;

    /// <param name="listenPort">
    /// Maps a zero-based member index and an advertised port to the listening port behind a proxy. Null without one.
    /// </param>
    /// <exception cref="UsageException">The etcd executable was not found.</exception>
    public static EtcdCluster Start(
        string program, int members, string directory, Func<int, int, int>? listenPort = null)
    {
        string Listen(int member, int port) => $"http://127.0.0.1:{listenPort?.Invoke(member, port) ?? port}";
        var ports = FreePorts.Take(members * 2);
        Uri[] clients = [.. ports[..members].Select(static port => new Uri($"http://127.0.0.1:{port}"))];
        var peers = string.Join(',', Enumerable.Range(0, members).Select(index => $"m{index + 1}=http://127.0.0.1:{ports[members + index]}"));
        string[] Identity(int index) =>
        [
            "--name", $"m{index + 1}", "--data-dir", Path.Combine(directory, $"m{index + 1}"),
            "--initial-advertise-peer-urls", $"http://127.0.0.1:{ports[members + index]}", "--initial-cluster", peers,
        ];
        string[][] identities = [.. Enumerable.Range(0, members).Select(Identity)];
        return new EtcdCluster(clients, identities, new ProcessGroup("etcd member", members, index =>
        {
            var client = clients[index].GetLeftPart(UriPartial.Authority);
            return ChildProcess.Start($"m{index + 1}", program,
            [
                .. identities[index], "--log-level", "error",
                "--listen-client-urls", Listen(index, ports[index]), "--advertise-client-urls", client,
                "--listen-peer-urls", Listen(index, ports[members + index]),
            ]);
        }));
    }

    /// <param name="otherwise">Advice on running without etcd, for the error message.</param>
    /// <exception cref="UsageException">The program is missing or is not etcd.</exception>
    public static async Task<string> VersionAsync(string program, string otherwise, CancellationToken cancellation)
    {
        const string Label = "etcd Version: ";
        var advice = $"install it (Debian: etcd-server), give its path with --program, or {otherwise}";
        try
        {
            await using var etcd = ChildProcess.Start("etcd", program, ["--version"]);
            await Task.WhenAny(etcd.Exited, Task.Delay(VersionTimeout, cancellation));
            cancellation.ThrowIfCancellationRequested();
            var found = etcd.LastLines.FirstOrDefault(static line => line.StartsWith(Label, StringComparison.Ordinal));
            if (found is not null)
            {
                return found[Label.Length..];
            }
        }
        catch (UsageException)
        {
            throw new UsageException(
                $"there is no program '{program}'{(program.Contains('/') ? "" : " on the PATH")}; {advice}");
        }

        throw new UsageException($"'{program} --version' did not print an etcd version; {advice}");
    }

    public ValueTask DisposeAsync() => Group.DisposeAsync();
}
