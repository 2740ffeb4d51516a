using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that once writes have stopped, the owners of each register converge to the same versions, and that no other
/// replica holds any if registers are partitioned. The run calls it at its end.
/// </summary>
/// <param name="book">The voters, and the registers that have their own replica sets.</param>
internal sealed class ReplicasConvergeCheck(EpochBook book) : Check
{
    private readonly SortedDictionary<string, SortedDictionary<ReplicaId, RegisterVersion[]>> _held =
        new(StringComparer.Ordinal);
    private (long Epoch, Spread? Spread) _newest;

    public override string Name => "replicas converge";

    public override string Source => "Vogels, Eventually Consistent (2009)";

    /// <summary>Forgets what the replica held, because it now reports what its disk has.</summary>
    public override void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        foreach (var replicas in _held.Values)
        {
            replicas.Remove(replica);
        }
    }

    public override void Holds(ReplicaId replica, string register, RegisterVersion version) =>
        Hold(replica, register, [version]);

    public override void Holds(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings) =>
        Hold(replica, register, [.. siblings.Distinct().Order()]);

    public override void Forgets(ReplicaId replica, string register, RegisterVersion version) =>
        Hold(replica, register, []);

    public override void Spreads(ReplicaId replica, Spread spread) =>
        _newest = book.EpochOf(replica) >= _newest.Epoch ? (book.EpochOf(replica), spread) : _newest;

    /// <summary>The replicas that should hold the register in the newest epoch.</summary>
    internal IReadOnlyCollection<ReplicaId> OwnersOf(string register) =>
        _newest.Epoch == book.Newest.Number && _newest.Spread is { } spread
            ? spread.OwnersOf(register)
            : [.. book.Newest.Voters.Where(voter => book.Holds(voter, register))];

    internal RegisterVersion[] HeldBy(ReplicaId replica, string register) =>
        _held.GetValueOrDefault(register)?.GetValueOrDefault(replica) ?? [];

    /// <summary>Describes a register on which the replicas have not converged, or returns null.</summary>
    /// <param name="broken">Voters that do not count.</param>
    public string? FindDifference(IReadOnlyCollection<ReplicaId> broken)
    {
        foreach (var (register, replicas) in _held)
        {
            (ReplicaId Replica, RegisterVersion[] Versions)? first = null;
            var owners = OwnersOf(register);
            foreach (var voter in owners)
            {
                if (broken.Contains(voter))
                {
                    continue;
                }

                var held = replicas.GetValueOrDefault(voter) ?? [];
                if (first is { } other && !held.SequenceEqual(other.Versions))
                {
                    return $"{other.Replica} holds {Show(other.Versions)} of {register}, and {voter} {Show(held)}";
                }

                first ??= (voter, held);
            }

            // While an owner is down, other replicas may keep their copies for it.
            if (_newest.Spread is not null && !owners.Any(broken.Contains)
                && replicas.Keys.Except(owners).Except(broken).Where(other => replicas[other].Length > 0).ToArray()
                    is [var stray, ..])
            {
                return $"{stray} still holds {Show(replicas[stray])} of {register}, "
                    + $"whose owners are {string.Join(", ", owners)}";
            }
        }

        return null;
    }

    /// <summary>Reports that the replicas did not converge.</summary>
    public void Fail(string message) => Violate(message);

    private static string Show(RegisterVersion[] versions) =>
        versions.Length == 0 ? "nothing" : $"version {string.Join(" and ", versions)}";

    private void Hold(ReplicaId replica, string register, RegisterVersion[] versions)
    {
        if (!_held.TryGetValue(register, out var replicas))
        {
            _held.Add(register, replicas = []);
        }

        replicas[replica] = versions;
    }
}
