using Paxi.Tests;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>A replica joins from a new machine (docs/operations/operate.md).</summary>
/// <param name="usesFile">Whether it has a configuration file, or else <c>--address</c>.</param>
internal abstract class Arrival(string description, bool usesFile)
    : ClusterEvent($"{description} {(usesFile ? "with" : "without")} a file")
{
    private Replica? _replica;

    public override async Task BeginAsync(Round round)
    {
        var (cluster, replica) = (round.Cluster, _replica = await PlaceAsync(round));
        var file = cluster.WriteOwnFile(replica);
        replica.Options = usesFile ? cluster.JoinOptions(replica, file) : cluster.JoinOptions(replica);
        replica.Start(NodeState.Arriving);
    }

    public override async Task EndAsync(Round round)
    {
        var replica = _replica!;
        await (replica.IsChanging ? replica.UntilVotesAsync() : replica.UntilMovedAsync());
        (replica.State, replica.IsChanging) = (NodeState.Intact, false);
        round.Cluster.SetListed(round.Cluster.All);
    }

    /// <summary>Returns the replica, with its new machine.</summary>
    protected abstract Task<Replica> PlaceAsync(Round round);
}

/// <summary>An empty node at a new address replaces a lost voter.</summary>
internal sealed class ReplaceVoter(string id, string oldName, bool usesFile) : Arrival($"replace {id}", usesFile)
{
    protected override Task<Replica> PlaceAsync(Round round)
    {
        var replica = round.Cluster[id];
        round.Cluster.Retire(replica, oldName);
        (replica.Machine, replica.IsChanging) = (Machine.New(round.Sandbox, id), true);
        return Task.FromResult(replica);
    }
}

/// <summary>A voter is stopped, and continues at a new address with a copy of its directory.</summary>
/// <param name="isSilent">Whether the old machine is then switched off.</param>
internal sealed class MoveVoter(string id, string oldName, bool isSilent, bool usesFile)
    : Arrival($"move {id} from a machine that {(isSilent ? "falls silent" : "stays up")},", usesFile)
{
    protected override async Task<Replica> PlaceAsync(Round round)
    {
        var replica = round.Cluster[id];
        await replica.StopAsync();
        var old = round.Cluster.Retire(replica, oldName);
        await (isSilent ? old.DisconnectAsync() : Task.CompletedTask);
        replica.Machine = Machine.New(round.Sandbox, id);
        await ExternalProgram.RunAsync("cp", "-R", Path.Combine(old.Machine.Data, id), replica.Machine.Data);
        return replica;
    }
}

internal sealed class AddVoter(string id, bool usesFile) : Arrival($"add {id}", usesFile)
{
    protected override Task<Replica> PlaceAsync(Round round) =>
        Task.FromResult(round.Cluster.Added = new Replica(round.Sandbox, id, []) { IsChanging = true });
}

/// <summary>A voter is removed. If it is not lost, it exits by itself.</summary>
/// <param name="isSilent">Whether its machine is then switched off.</param>
internal sealed class RemoveVoter(string id, string oldName, bool isSilent)
    : ClusterEvent($"remove {id}{(isSilent ? ", whose machine falls silent" : "")}")
{
    public override async Task BeginAsync(Round round)
    {
        var (cluster, replica) = (round.Cluster, round.Cluster[id]);
        cluster.SetListed(cluster.Listed.Except([replica]));
        await cluster.RemoveAsync(replica);
        var old = cluster.Retire(replica, oldName);
        await (isSilent ? old.DisconnectAsync() : Task.CompletedTask);
    }
}

/// <summary>Some voters get the current addresses for their next start, in their file or in <c>--join</c>.</summary>
internal sealed class UpdateFiles(string[] ids) : ClusterEvent($"update the files of {string.Join(", ", ids)}")
{
    public override Task BeginAsync(Round round)
    {
        foreach (var replica in ids.Select(id => round.Cluster[id]))
        {
            var file = round.Cluster.WriteOwnFile(replica);
            replica.Options = replica.Options.Contains("--address") ? round.Cluster.JoinOptions(replica) : file;
        }

        return Task.CompletedTask;
    }
}
