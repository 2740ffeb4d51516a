using Paxi.Actors;
using Paxi.Actors.Epochs;

namespace Paxi.TestKit.Simulation;

/// <content>
/// Acts as an operator who changes the voters or the placement rules while other faults happen. Spares are replicas
/// that are not among the initial voters. A change that is refused is retried for the duration of its event.
/// </content>
internal sealed partial class FaultInjector
{
    /// <summary>The delay before retrying a change that was refused, or that found no running voter.</summary>
    private static readonly TimeSpan s_changeRetryDelay = TimeSpan.FromMilliseconds(250);

    private void ChangeMembers(MembersEvent fault)
    {
        Count(fault);
        var zoneReplicas = _cluster.Replicas.Where(replica => replica.Zone == fault.Replica.Zone).ToArray();
        switch (fault.Change)
        {
            case MembersChange.ZoneJoins:
                _cluster.StartSpares();
                RequestChange([.. _cluster.Spares], [], World.Now + fault.For);
                return;
            case MembersChange.ReplicaIsSwapped:
                SwapVoters(fault, [_cluster.Spares[0]], [fault.Replica]);
                return;
            case MembersChange.ZoneIsSwapped:
                SwapVoters(fault, [.. _cluster.Spares], zoneReplicas);
                return;
            case MembersChange.ZoneLeaves:
                RemoveVoters(fault, zoneReplicas);
                return;
            case MembersChange.RemoveCrashed:
                Crash(fault.Replica, fault.For, tearsLastWrite: false);
                break;
            case MembersChange.Dies:
                // Here and in the next case, no removal is requested, because the voters must do it automatically.
                Crash(fault.Replica, fault.For, tearsLastWrite: false);
                AddBackLater(fault, [fault.Replica]);
                return;
            case MembersChange.IsCutOff:
                CutLinks(fault.For, [fault.Replica], [.. _cluster.Started.Where(replica => replica != fault.Replica)],
                    CutDirection.Both);
                AddBackLater(fault, [fault.Replica]);
                return;
        }

        RemoveVoters(fault, [fault.Replica]);
    }

    private void RequestPlacement(Placement placement, TimeSpan deadline)
    {
        var voters = _cluster.Epochs.Newest.Voters
            .Where(voter => _cluster.Node(voter) is { IsUp: true, System.IsPaused: false }).ToArray();
        if (voters.Length == 0 || World.Now > deadline)
        {
            return;
        }

        _cluster.AskToChange(voters[_membersRandom.Next(voters.Length)], placement, answer =>
        {
            _cluster.Coverage[answer.Error is null ? "placements applied" : "placements refused or rolled back"]++;
            if (answer.Error is not null)
            {
                After(s_changeRetryDelay, () => RequestPlacement(placement, deadline));
            }
        });
    }

    private void SwapVoters(MembersEvent fault, ReplicaId[] add, ReplicaId[] remove)
    {
        _removed.BeginExits();
        _removed.WantBack(_cluster.Spares);
        _cluster.StartSpares();
        RequestChange(add, remove, World.Now + fault.For);
    }

    private void RemoveVoters(MembersEvent fault, ReplicaId[] replicas)
    {
        RequestChange([], replicas, World.Now + fault.For);
        AddBackLater(fault, replicas);
    }

    private void AddBackLater(MembersEvent fault, ReplicaId[] replicas)
    {
        if (fault.Returns)
        {
            After(fault.For, () => RequestChange(replicas, [], World.Now + fault.For));
        }
    }

    /// <summary>
    /// Requests the change at a running voter that stays. If the change both adds and removes voters, half of the
    /// attempts ask a voter that leaves instead. If the voter crashes before it replies, the request is not retried.
    /// </summary>
    private void RequestChange(ReplicaId[] add, ReplicaId[] remove, TimeSpan deadline)
    {
        _removed.WantBack(add);
        var asksLeavingVoter = add.Length > 0 && remove.Length > 0 && _membersRandom.Next(2) == 0;
        var voters = _cluster.Epochs.Newest.Voters
            .Where(voter => remove.Contains(voter) == asksLeavingVoter)
            .Where(voter => _cluster.Node(voter) is { IsUp: true, System.IsPaused: false }).ToArray();
        if (voters.Length == 0 || !Corruptor.TryAllowChange(add, remove))
        {
            RetryChange(add, remove, deadline);
            return;
        }

        _cluster.AskToChange(voters[_membersRandom.Next(voters.Length)], add, remove, answer =>
        {
            if (answer.Error is null)
            {
                _cluster.Coverage["members changed"]++;
                if (add.Length > 0 && remove.Length > 0)
                {
                    _cluster.Coverage["voters swapped"]++;
                }
            }
            else
            {
                _cluster.Coverage["changes of members refused or taken back"]++;
                RetryChange(add, remove, deadline);
            }
        });
    }

    private void RetryChange(ReplicaId[] add, ReplicaId[] remove, TimeSpan deadline) => After(s_changeRetryDelay, () =>
    {
        if (World.Now < deadline)
        {
            RequestChange(add, remove, deadline);
        }
    });
}
