using Paxi.Actors;
using Paxi.Actors.Epochs;

namespace Paxi.TestKit.Simulation;

/// <content>Injects changes of the membership and of the placement rules.</content>
internal sealed partial class FaultInjector
{
    /// <summary>The delay before retrying a change that was refused, or that found no running voter.</summary>
    private static readonly TimeSpan s_again = TimeSpan.FromMilliseconds(250);

    private void ChangeMembers(MembersEvent fault)
    {
        Count(fault);
        var zone = _cluster.Replicas.Where(replica => replica.Zone == fault.Replica.Zone).ToArray();
        switch (fault.Change)
        {
            case MembersChange.ZoneJoins:
                _cluster.StartSpares();
                Ask([.. _cluster.Spares], [], World.Now + fault.For);
                return;
            case MembersChange.ReplicaIsSwapped:
                Swap(fault, [_cluster.Spares[0]], [fault.Replica]);
                return;
            case MembersChange.ZoneIsSwapped:
                Swap(fault, [.. _cluster.Spares], zone);
                return;
            case MembersChange.ZoneLeaves:
                Leave(fault, zone);
                return;
            case MembersChange.RemoveCrashed:
                Crash(fault.Replica, fault.For, tearsLastWrite: false);
                break;
            case MembersChange.Dies:
                Crash(fault.Replica, fault.For, tearsLastWrite: false);
                Return(fault, [fault.Replica]);
                return;
            case MembersChange.IsCutOff:
                CutLinks(fault.For, [fault.Replica], [.. _cluster.Started.Where(replica => replica != fault.Replica)],
                    CutDirection.Both);
                Return(fault, [fault.Replica]);
                return;
        }

        Leave(fault, [fault.Replica]);
    }

    private void Apply(Placement placement, TimeSpan until)
    {
        var voters = _cluster.Epochs.Newest.Voters
            .Where(voter => _cluster.Node(voter) is { IsUp: true, System.IsPaused: false }).ToArray();
        if (voters.Length == 0 || World.Now > until)
        {
            return;
        }

        _cluster.AskToChange(voters[_members.Next(voters.Length)], placement, answer =>
        {
            _cluster.Coverage[answer.Error is null ? "placements applied" : "placements refused or rolled back"]++;
            if (answer.Error is not null)
            {
                After(s_again, () => Apply(placement, until));
            }
        });
    }

    private void Swap(MembersEvent fault, ReplicaId[] add, ReplicaId[] remove)
    {
        _removed.BeginExits();
        _removed.WantBack(_cluster.Spares);
        _cluster.StartSpares();
        Ask(add, remove, World.Now + fault.For);
    }

    private void Leave(MembersEvent fault, ReplicaId[] who)
    {
        Ask([], who, World.Now + fault.For);
        Return(fault, who);
    }

    private void Return(MembersEvent fault, ReplicaId[] who)
    {
        if (fault.Returns)
        {
            After(fault.For, () => Ask(who, [], World.Now + fault.For));
        }
    }

    /// <summary>
    /// Requests the change at a running voter that stays or, in half of a swap's attempts, at one that leaves. If that
    /// voter crashes before it replies, the request is not retried.
    /// </summary>
    private void Ask(ReplicaId[] add, ReplicaId[] remove, TimeSpan until)
    {
        _removed.WantBack(add);
        var driverLeaves = add.Length > 0 && remove.Length > 0 && _members.Next(2) == 0;
        var voters = _cluster.Epochs.Newest.Voters
            .Where(voter => remove.Contains(voter) == driverLeaves)
            .Where(voter => _cluster.Node(voter) is { IsUp: true, System.IsPaused: false }).ToArray();
        if (voters.Length == 0 || !Corruptor.TryAllowChange(add, remove))
        {
            Again(add, remove, until);
            return;
        }

        _cluster.AskToChange(voters[_members.Next(voters.Length)], add, remove, answer =>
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
                Again(add, remove, until);
            }
        });
    }

    private void Again(ReplicaId[] add, ReplicaId[] remove, TimeSpan until) => After(s_again, () =>
    {
        if (World.Now < until)
        {
            Ask(add, remove, until);
        }
    });
}
