using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>The replicas, their configuration file, and what the model expects of them.</summary>
internal sealed class ClusterUnderTest : IRestCluster
{
    /// <summary>The test administers the replicas from the host of the clients, which needs users.</summary>
    public const string Access = """
        paxi.access { token = robust, users.replicas { token = robust, may = [replicate] }, anonymous = [replicate] }
        paxi.access.clear-text = on
        """;

    private readonly string _settings;
    private string? _clusterId;

    public ClusterUnderTest(Sandbox sandbox, Topology topology, int snapshotSlots)
    {
        (Sandbox, Topology) = (sandbox, topology);
        Listed = [.. Enumerable.Range(0, topology.Count)
            .Select(index => new Replica(sandbox, topology.Id(index), []))];

        // The longer intervals keep an overloaded machine from causing one election after another.
        _settings = $$"""
            paxi {
              algorithm = {{topology.Protocol}}
              {{(topology.HasRules ? $"read = leader, {PlacementRules.Of(topology, 0)}" : $"grid.fz = {topology.Fz}")}}
              admin = on
              epochs { changes = on, change-timeout = 20s }
              heartbeat-interval = 200ms
              election-timeout = 1s
              client.timeout = 4s
              sessions.result-retention = 5s
              store.reclaim-bytes = {{topology.ReclaimBytes}}
              snapshot { every-slots = {{snapshotSlots}}, retain-slots = {{snapshotSlots / 10}} }
            }
            """;
    }

    public Sandbox Sandbox { get; }

    public Topology Topology { get; }

    /// <summary>The replicas in the configuration file of the clients, which is always current.</summary>
    public IReadOnlyList<Replica> Listed { get; private set; }

    /// <summary>The machines that replaced, moved and removed voters ran on, oldest first.</summary>
    public IReadOnlyList<Replica> OldMachines { get; private set; } = [];

    /// <summary>A replica that joins for the current round.</summary>
    public Replica? Added { get; set; }

    public IReadOnlyList<Replica> All => Added is { } added ? [.. Listed, added] : Listed;

    public IReadOnlyList<Replica> Intact => [.. Listed.Where(replica => replica.State == NodeState.Intact)];

    /// <summary>With a cut link, each of its ends must form a quorum with the intact replicas.</summary>
    public bool HasQuorum => All.Where(replica => replica.State == NodeState.LinkCut).DefaultIfEmpty().All(end =>
        QuorumModel.HasQuorum(Topology, [.. All.Select(replica =>
            new Voter(replica.Zone, replica.State == NodeState.Intact || replica == end, replica.IsChanging))]));

    /// <summary>
    /// Whether the replicas must agree with <see cref="HasQuorum"/>. The model does not know how far a procedure is or
    /// which end of a cut link takes part, and an idle replica cannot notice its disk.
    /// </summary>
    public bool IsCertain => !All.Any(replica => replica
        is { IsChanging: true } or { State: NodeState.Arriving or NodeState.LinkCut }
        or { State: NodeState.DiskHung, Disk.HasBlocked: false });

    /// <summary>Whether the cluster must serve without any further step of a procedure.</summary>
    public bool MustServe => HasQuorum && IsCertain && !IsChangingRules;

    /// <summary>Whether <c>paxi placement apply</c> has begun and may have to be repeated.</summary>
    public bool IsChangingRules { get; set; }

    /// <summary>Whether the test has filled the store, so that ordinary writes may be refused.</summary>
    public bool IsFull { get; set; }

    /// <summary>The bytes of the quota that the preloaded keys leave.</summary>
    public long FreeQuota { get; set; }

    public string[] FileOptions => ["--config", ConfigurationFile];

    /// <summary>The file that the servers share. With seed nodes, only the clients have a list of replicas.</summary>
    public string ServerFile => Sandbox.UsesSeedNodes ? Sandbox.PathOf("node.hocon") : ConfigurationFile;

    public string[] ServerOptions => ["--config", ServerFile];

    /// <summary>The value of <c>--at</c> and <c>--join</c>: the listed replicas, the intact ones first.</summary>
    public string Contacts(Replica? except = null) => string.Join(
        ',', Intact.Union(Listed).Where(other => other != except).Select(other => other.Machine.HttpAddress));

    public int Count => Listed.Count;

    /// <summary>The list repeats, because the recorded clients keep their indexes when a voter is removed.</summary>
    public IReadOnlyList<Uri> Rest => [.. Enumerable.Repeat(Listed, 2).SelectMany(all => all).Select(one => one.Rest)];

    public string ConfigurationFile => Sandbox.PathOf("cluster.hocon");

    /// <summary>The settings without any addresses, for a replica that gets those from the cluster.</summary>
    private string SettingsFile => Sandbox.PathOf("settings.hocon");

    public Replica this[string id] => Listed.Single(replica => replica.Id == id);

    public string Id(int index) => Listed[index].Id;

    public Task UntilAsync(string what, Func<Task<bool>> isSo) => Sandbox.UntilAsync(what, isSo);

    /// <param name="hasOwnFiles">Whether each replica has a file of its own, which can become outdated.</param>
    public async Task BootstrapAsync(bool hasOwnFiles)
    {
        await Disk.CompileAsync(Sandbox);
        await File.WriteAllLinesAsync(SettingsFile, [_settings, Access]);
        WriteConfiguration();
        foreach (var replica in Listed)
        {
            replica.Options = hasOwnFiles ? WriteOwnFile(replica) : ServerOptions;
            replica.Start();
        }

        // The command must give up before the wait for it does.
        var seconds = $"{(int)(Sandbox.Timeout.TotalSeconds * 0.8)}";
        if (await Sandbox.RunAsync("bootstrap", "--at", Contacts(), "--timeout", seconds) != 0)
        {
            throw new ExpectationException("paxi bootstrap has not created the cluster.");
        }

        var ready = Sandbox.UsesSeedNodes ? "votes:" : "ready after";
        await Task.WhenAll(Listed.Select(replica =>
            UntilAsync($"{replica.Id} is ready", () => Task.FromResult(replica.HasLogged(ready)))));
        await Sandbox.RetryAsync("the cluster reports its ID", async () =>
        {
            using var shared = JsonDocument.Parse(await Listed[0].RequestAsync("/members?with=configuration"));
            _clusterId = shared.RootElement.GetProperty("deployment").GetString();
        });
    }

    /// <summary>The options with which a replica joins from a machine that no file lists.</summary>
    public string[] JoinOptions(Replica replica) => JoinOptions(replica, Sandbox.UsesSeedNodes
        ? ServerOptions
        : ["--config", SettingsFile,
            "--address", replica.Machine.Address, "--http-address", replica.Machine.HttpAddress]);

    /// <summary>Adds <c>--join</c> to the options, unless seed nodes make it unnecessary.</summary>
    public string[] JoinOptions(Replica replica, string[] options) =>
        Sandbox.UsesSeedNodes ? options : [.. options, "--join", Contacts(except: replica)];

    /// <summary>The last step of a move or replacement: the file lists the replica at its new address.</summary>
    public void CompleteArrival(Replica replica)
    {
        (replica.State, replica.IsChanging, replica.Options) = (NodeState.Intact, false, ServerOptions);
        WriteConfiguration();
    }

    /// <summary>Changes the voters of the model, and updates the file of the clients.</summary>
    public void SetListed(IEnumerable<Replica> voters)
    {
        (Listed, Added) = ([.. voters], null);
        WriteConfiguration();
    }

    /// <summary>Writes the current addresses to the file on the replica's machine.</summary>
    /// <returns>The options that select this file.</returns>
    public string[] WriteOwnFile(Replica replica)
    {
        WriteConfiguration(replica.Machine.File, Listed.Union([replica]), Sandbox.UsesSeedNodes);
        return ["--config", replica.Machine.File];
    }

    /// <summary>Adds the replica's current machine to <see cref="OldMachines"/>, and leaves it as it is.</summary>
    public Replica Retire(Replica replica, string name)
    {
        var old = replica.CopyAs(name);
        Sandbox.Network.Router?.SetOwner(old.Machine.Host, name);
        OldMachines = [.. OldMachines, old];
        return old;
    }

    /// <summary>
    /// Repeats <c>paxi remove</c> until no intact replica lists the voter. If it runs, it must exit. With seed nodes,
    /// it is then restarted, and must keep running without a vote.
    /// </summary>
    public async Task RemoveAsync(Replica voter)
    {
        var (id, process) = (voter.Id, voter.Process);
        await Sandbox.ExpectAsync($"{id} is removed", async () =>
        {
            var listing = await FindListingAsync(id);
            if (listing is not null)
            {
                await Sandbox.RunAsync("remove", id, "--at", Contacts());
            }

            return listing;
        });
        if (!voter.IsRunning)
        {
            return;
        }

        await UntilAsync($"the removed {id} exits", () => Task.FromResult(process.HasExited));
        if (!Sandbox.UsesSeedNodes)
        {
            voter.State = NodeState.Down;
            return;
        }

        await Sandbox.ExpectAsync($"the restarted {id} stays removed", async () =>
        {
            voter.StartAgainIfRefused();
            return voter.HasLogged("has no vote in") ? await FindListingAsync(id) : "it has not reported that";
        });
    }

    /// <summary>A file must list the advertised addresses, so clients use host names if those can change.</summary>
    public PaxiClient Connect(Replica first)
    {
        var names = string.Join(',', Listed.Prepend(first).Distinct().Select(replica => replica.Machine.Address));

        // The router gives clients no delay, so they cannot find their zone by its round trip.
        var connection = $"{names},timeout=4s,zone={first.Zone}";
        var options = Sandbox.Discovery == Discovery.SeedsWithIps
            ? new PaxiConnectionOptions { ConnectionString = connection, ClusterId = _clusterId }
            : new PaxiConnectionOptions { File = ConfigurationFile, First = first.Id, ClusterId = _clusterId };
        return options.Connect(NullLoggerFactory.Instance);
    }

    /// <summary>Gives every voter's machine a new IP address, and updates the file of the subcommands.</summary>
    public void ChangeIpAddresses()
    {
        foreach (var voter in Listed)
        {
            Sandbox.Network.ChangeIpAddress(voter.Machine.Host);
        }

        WriteConfiguration();
    }

    /// <summary>Repeats a subcommand of <c>paxi</c> until it succeeds.</summary>
    public Task RunAsync(params string[] arguments) => UntilAsync(
        $"paxi {arguments[0]} succeeds", async () => await Sandbox.RunAsync([.. arguments, "--at", Contacts()]) == 0);

    /// <summary>Adds each replica's health to the timeline, and saves its status and the addresses it knows.</summary>
    public Task SaveStatusAsync() => Task.WhenAll(All.Concat(OldMachines).Select(async replica =>
    {
        var status = Task.WhenAll(
            replica.DescribeAsync("/status"), replica.DescribeAsync("/members?with=configuration"));
        var name = $"{replica.Name} ({replica.State}) at {replica.Machine.Address}";
        Sandbox.Log($"{name} /health: {await replica.DescribeAsync("/health")}");
        await File.WriteAllLinesAsync(Sandbox.PathOf($"{replica.Name}.status"), await status);
        if (Sandbox.UsesHook && replica.IsRunning)
        {
            Sandbox.Log($"{name} has in Akka.Cluster: {await AkkaCluster.ListAsync(Sandbox, replica)}");
        }
    }));

    public override string ToString() => string.Join(", ", All.Select(replica => $"{replica.Id} {replica.State}"));

    private async Task<string?> FindListingAsync(string id)
    {
        var views = await Task.WhenAll(Intact.Select(replica => replica.RequestAsync("/members")));
        return views.FirstOrDefault(view => view.Contains(id, StringComparison.Ordinal));
    }

    private void WriteConfiguration()
    {
        WriteConfiguration(ConfigurationFile, Listed, asSeedNodes: false);
        if (Sandbox.UsesSeedNodes)
        {
            WriteConfiguration(ServerFile, Listed, asSeedNodes: true);
        }
    }

    /// <summary>Replaces the file atomically, because a replica may be reading it.</summary>
    private void WriteConfiguration(string file, IEnumerable<Replica> replicas, bool asSeedNodes)
    {
        var next = file + ".new";
        var addresses = asSeedNodes
            ? [SeedNodeFile.Settings(replicas.Select(replica => replica.Machine))]
            : replicas.Select(replica =>
                (replica.Machine with { Address = replica.Machine.AdvertisedIn(Sandbox) }).Settings(replica.Id));
        File.WriteAllLines(next, [_settings, Access, .. addresses]);
        File.Move(next, file, overwrite: true);
    }
}
