using Paxi.Actors;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks, for protocols that move objects between logs, that each write sees all earlier writes of its object. This
/// shows that no two groups serve an object at once, and that no move or snapshot loses a write.
/// </summary>
internal sealed class ObjectHistoryCheck : Check
{
    private readonly Dictionary<string, (UInt128 History, string Log)> _newest = [];
    private readonly HashSet<UInt128> _histories = [];

    public override string Name => "one history per object";

    public override string Source =>
        "Lamport, Malkhi and Zhou, Vertical Paxos and Primary-Backup Replication (PODC 2009)";

    /// <summary>Appends a write to the hash chain of each of its objects, which moves with the object.</summary>
    /// <returns>The hash chains before the write.</returns>
    public static UInt128[] Extend(ReplicaExecution execution, PendingEffect write)
    {
        var found = write.Objects.Select(key => execution.Chains.GetValueOrDefault(key)).ToArray();
        foreach (var (key, history) in write.Objects.Zip(found))
        {
            execution.Chains[key] = ExecutionLedger.Chain(history, [write.Digest]);
        }

        return found;
    }

    public void Misread(string key) =>
        Violate($"a state machine restored the state of {key}, but then serialized a different state");

    /// <param name="isFirst">No replica has executed the slot before.</param>
    public void Follow(ReplicaId replica, string log, long slot, IEnumerable<PendingEffect> writes, bool isFirst)
    {
        foreach (var write in writes)
        {
            foreach (var (key, found) in write.Objects.Zip(write.Found))
            {
                var history = ExecutionLedger.Chain(found, [write.Digest]);
                if (isFirst && _newest.TryGetValue(key, out var newest) && newest.History != found)
                {
                    Violate(
                        $"{replica} writes {key} in slot {slot}{In(log)}, "
                        + $"and lacks the write before it{In(newest.Log)}");
                }
                else if (isFirst)
                {
                    _newest[key] = (history, log);
                    _histories.Add(history);
                }
                else if (!_histories.Contains(history))
                {
                    Violate(
                        $"in slot {slot}{In(log)} {replica} has a different state of {key} than the replica that "
                        + "executed it first");
                }
            }
        }
    }
}
