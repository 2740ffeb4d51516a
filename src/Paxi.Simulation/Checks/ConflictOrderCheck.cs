using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that all replicas execute conflicting writes in the same order, and each instance once, also after a restart.
/// The position of a read matters only to its client, and the linearizability check covers that.
/// </summary>
/// <param name="book">Determines which instances conflict.</param>
internal sealed class ConflictOrderCheck(InstanceBook book) : Check
{
    private readonly SortedDictionary<ReplicaId, Places> _executed = [];

    /// <summary>
    /// The position of each instance, by its first execution on any replica. Of two conflicting instances, the one with
    /// the lower position came first everywhere, because a replica that executed the later one had already executed it.
    /// </summary>
    private readonly Dictionary<Instance, int> _order = [];

    private readonly List<Instance> _ordered = [];

    public override string Name => "one order of conflicts";

    public override string Source =>
        "Ryabinin, Gotsman and Sutra, Making Democracy Work (2025): the execution protocol";

    public override void Restarted(ReplicaId replica) => _executed.Remove(replica);

    public override void Executed(ReplicaId replica, Instance instance, BatchView batch)
    {
        if (_order.TryAdd(instance, _ordered.Count))
        {
            _ordered.Add(instance);
        }

        var executed = _executed.GetValueOrDefault(replica) ?? (_executed[replica] = new Places());
        if (!executed.Add(_order[instance]))
        {
            Violate($"{replica} executes {instance} a second time");
        }
        else if (FindOvertaken(instance, executed) is { } other)
        {
            Violate(
                $"{replica} executes {instance} before {other}, which conflicts with it; "
                + "another replica, or an earlier run of this one, executed them in the opposite order");
        }
    }

    public override void Restored(ReplicaId replica, InstanceSet executed, RestoredState state)
    {
        var now = _executed[replica] = new Places();
        var instances = book.All.Select(static committed => committed.Instance).Where(executed.Contains);
        foreach (var instance in instances.OrderBy(instance => _order.GetValueOrDefault(instance, -1)))
        {
            if (!_order.TryGetValue(instance, out var place))
            {
                Violate($"{replica} was restored with {instance}, which no replica has executed");
                return;
            }

            if (now.Add(place) && FindOvertaken(instance, now) is { } other)
            {
                Violate($"{replica} was restored with {instance}, and without {other}, which comes before it");
                return;
            }
        }
    }

    /// <summary>An instance that comes before this one, conflicts with it, and is not executed.</summary>
    private Instance? FindOvertaken(Instance instance, Places executed)
    {
        var (own, committed) = (_order[instance], book.Find(instance));
        for (var place = executed.FirstMissing; place < own && committed is not null; place++)
        {
            if (!executed.Contains(place) && book.Find(_ordered[place]) is { } other
                && book.Conflict(committed, other, writesOnly: true))
            {
                return other.Instance;
            }
        }

        return null;
    }

    /// <summary>The positions in the order of the instances that one replica has executed.</summary>
    private sealed class Places
    {
        private readonly HashSet<int> _beyond = [];

        public int FirstMissing { get; private set; }

        public bool Contains(int place) => place < FirstMissing || _beyond.Contains(place);

        public bool Add(int place)
        {
            var isNew = place >= FirstMissing && _beyond.Add(place);
            while (_beyond.Remove(FirstMissing))
            {
                FirstMissing++;
            }

            return isNew;
        }
    }
}
