using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that no two replicas commit an instance with different commands or dependencies, that no replica changes a
/// commit even across a restart, and that only committed instances are executed.
/// </summary>
/// <param name="book">Records the committed instances.</param>
internal sealed class InstanceAgreementCheck(InstanceBook book) : Check
{
    public override string Name => "instances agree";

    public override string Source => "Ryabinin, Gotsman and Sutra, Making Democracy Work (2025): Agreement";

    public override void Committed(ReplicaId replica, Instance instance, Batch batch, InstanceSet dependencies)
    {
        var first = book.Commit(replica, instance, batch, dependencies);
        if (first.Batch != BatchView.Of(batch))
        {
            Violate($"{instance} is {first.Batch} for {first.By} and {BatchView.Of(batch)} for {replica}");
        }
        else if (!first.Dependencies.Equals(dependencies))
        {
            Violate($"{instance} depends on {first.Dependencies} for {first.By} and on {dependencies} for {replica}");
        }
    }

    public override void Executed(ReplicaId replica, Instance instance, BatchView batch)
    {
        if (book.Find(instance) is not { } committed)
        {
            Violate($"{replica} executes {instance}, which nobody has committed");
        }
        else if (committed.Batch != batch)
        {
            Violate($"{instance} is {committed.Batch} for {committed.By}, and {replica} executes {batch}");
        }
    }
}
