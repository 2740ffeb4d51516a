using System.Collections.Immutable;
using Akka.Event;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>Tells the replica to start its roles in an epoch, or why it must not serve.</summary>
/// <param name="rules">The protocol's quorums for a set of voters.</param>
internal sealed class RoleControl(
    IEpochHost host, IEpochState state, Func<ImmutableArray<ReplicaId>, QuorumSystem> rules)
{
    private string _denial = "";

    public bool IsDenied => _denial.Length > 0;

    /// <summary>Does nothing unless the epoch is the newest one and is on disk.</summary>
    public void StartRoles(Epoch epoch)
    {
        if (epoch == state.Durable && epoch == state.Current)
        {
            host.TellReplica(new EpochChanged(epoch, epoch.Quorums(rules)));
        }
    }

    /// <summary>Stops the replica from serving. The same reason is not reported twice in a row.</summary>
    public void Deny(string reason)
    {
        if (_denial != reason)
        {
            _denial = reason;
            host.Log.Warning("{0}", reason);
            host.TellReplica(new VoteDenied(reason) { FormerCluster = state.Past?.Identity?.Id ?? 0 });
        }
    }

    public void ClearDenial() => _denial = "";
}
