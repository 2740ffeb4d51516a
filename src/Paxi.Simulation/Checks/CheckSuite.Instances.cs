using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <content>Forwards the events of instances (as in EPaxos) and of multi-version registers to all checks.</content>
internal sealed partial class CheckSuite
{
    /// <inheritdoc cref="Check.Holds(ReplicaId, string, IReadOnlyCollection{RegisterVersion})"/>
    public void Holds(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Holds(replica, register, siblings);
        }
    }

    /// <inheritdoc cref="Check.Spreads"/>
    public void Spreads(ReplicaId replica, Spread spread)
    {
        Observations++;
        foreach (var check in _checks)
        {
            check.Spreads(replica, spread);
        }
    }

    /// <inheritdoc cref="Check.Writes"/>
    public void Writes(
        ReplicaId replica, string register, RegisterVersion version, string? context, ReadOnlyMemory<byte> command)
    {
        Observations++;
        foreach (var check in _checks)
        {
            check.Writes(replica, register, version, context, command);
        }
    }

    /// <inheritdoc cref="Check.Shows"/>
    public void Shows(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings, string context)
    {
        Observations++;
        foreach (var check in _checks)
        {
            check.Shows(replica, register, siblings, context);
        }
    }

    /// <inheritdoc cref="Check.Accepted(ReplicaId, Instance, Ballot, BatchView, InstanceSet)"/>
    public void Accepted(ReplicaId replica, Instance instance, Ballot ballot, Batch batch, InstanceSet dependencies)
    {
        CountStep();
        var view = BatchView.Of(batch);
        NoteVote();
        var before = Violation;
        foreach (var check in _checks)
        {
            check.Accepted(replica, instance, ballot, view, dependencies);
        }

        Locate(before, "", instance);
    }

    /// <inheritdoc cref="Check.Committed"/>
    public void Committed(ReplicaId replica, Instance instance, Batch batch, InstanceSet dependencies)
    {
        CountStep();
        var before = Violation;
        foreach (var check in _checks)
        {
            check.Committed(replica, instance, batch, dependencies);
        }

        Locate(before, "", instance);
    }

    /// <inheritdoc cref="Check.Executed(ReplicaId, Instance, BatchView)"/>
    public void Executed(ReplicaId replica, Instance instance, Batch batch)
    {
        CountStep();
        var view = BatchView.Of(batch);
        var before = Violation;
        foreach (var check in _checks)
        {
            check.Executed(replica, instance, view);
        }

        Locate(before, "", instance);
    }

    /// <inheritdoc cref="Check.Restored(ReplicaId, InstanceSet, RestoredState)"/>
    public void Restored(ReplicaId replica, InstanceSet executed, RestoredState state)
    {
        CountStep();
        foreach (var check in _checks)
        {
            check.Restored(replica, executed, state);
        }
    }
}
