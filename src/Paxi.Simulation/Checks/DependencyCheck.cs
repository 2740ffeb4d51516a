using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that of two committed instances with conflicting commands, at least one depends directly on the other.
/// Otherwise their order would be undefined.
/// </summary>
/// <param name="book">Determines which instances conflict.</param>
internal sealed class DependencyCheck(InstanceBook book) : Check
{
    private readonly HashSet<Instance> _seen = [];

    public override string Name => "conflicts are seen";

    public override string Source => "Ryabinin, Gotsman and Sutra, Making Democracy Work (2025): Visibility";

    public override void Committed(ReplicaId replica, Instance instance, Batch batch, InstanceSet dependencies)
    {
        if (!_seen.Add(instance))
        {
            return;
        }

        var committed = book.Commit(replica, instance, batch, dependencies);
        foreach (var other in book.Outside(dependencies))
        {
            if (other != committed && !other.Dependencies.Contains(instance)
                && book.Conflict(committed, other, writesOnly: false))
            {
                Violate(
                    $"{instance} and {other.Instance} conflict, and neither depends on the other: "
                    + $"{dependencies} and {other.Dependencies}");
                return;
            }
        }
    }
}
