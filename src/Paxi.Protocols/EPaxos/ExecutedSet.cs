using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>The executed instances: a prefix of each replica's, and some later ones. Snapshots store it.</summary>
internal sealed class ExecutedSet
{
    private readonly HashSet<Instance> _beyond = [];

    public Frontier Prefix { get; private set; } = Frontier.Empty;

    public long Count { get; private set; }

    /// <exception cref="WireFormatException">The bytes were not produced by <see cref="ToBytes"/>.</exception>
    public static ExecutedSet Read(byte[] bytes)
    {
        var reader = new WireReader(bytes);
        var prefix = reader.ReadFrontier();
        var executed = new ExecutedSet { Prefix = prefix, Count = prefix.Count };
        while (!reader.End)
        {
            executed.Add(reader.ReadInstance());
        }

        return executed;
    }

    public bool Contains(Instance instance) => Prefix.Contains(instance) || _beyond.Contains(instance);

    /// <summary>Adds an instance, which must not be in the set yet.</summary>
    public void Add(Instance instance)
    {
        Count++;
        if (instance.Index != Prefix[instance.Owner] + 1)
        {
            _beyond.Add(instance);
            return;
        }

        while (_beyond.Remove(instance with { Index = instance.Index + 1 }))
        {
            instance = instance with { Index = instance.Index + 1 };
        }

        Prefix = Prefix.With(instance);
    }

    public InstanceRange[] ToRanges() => [.. Prefix.ToRanges(), .. _beyond.Order().Select(static instance => new InstanceRange(instance))];

    public byte[] ToBytes() => _beyond.Order().Aggregate(new WireWriter().Put(Prefix), EPaxosWire.Put).ToArray();
}
