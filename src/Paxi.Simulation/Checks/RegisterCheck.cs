using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that a replica never returns to an earlier version of a register, even across a restart. A client may get a
/// version only if a quorum has it or a later one on disk, and a deletion may be forgotten only if all voters had it.
/// </summary>
/// <param name="book">The voters and quorums of each epoch.</param>
/// <param name="isLinearizable">If false, replies may come from any replica and are not checked.</param>
internal sealed class RegisterCheck(EpochBook book, bool isLinearizable) : Check
{
    private readonly HashSet<ReplicaId> _lost = [];

    /// <summary>For each time that a replica's state was reset, the epoch and the versions that it held.</summary>
    private readonly Dictionary<ReplicaId, List<(long Epoch, SortedDictionary<string, RegisterVersion> Held)>>
        _before = [];
    private readonly SortedDictionary<string, SortedDictionary<ReplicaId, RegisterVersion>> _held =
        new(StringComparer.Ordinal);

    public override string Name => "registers";

    public override string Source =>
        "Attiya, Bar-Noy and Dolev, Sharing Memory Robustly in Message-Passing Systems (1995), section 4; "
        + "Lynch and Shvartsman (1997), section 4";

    /// <summary>A voter that has not seen a deletion would undo it with its older value.</summary>
    public override void Forgets(ReplicaId replica, string register, RegisterVersion version)
    {
        var epoch = book.EpochOf(replica);
        foreach (var voter in book.QuorumsOf(epoch).Members)
        {
            if (!Has(voter, register, version, epoch))
            {
                Violate($"{replica} forgets that {register} was deleted by version {version}, "
                    + $"but {voter} does not have that version");
                return;
            }
        }
    }

    /// <summary>A replica without a vote may forget its versions, because no quorum relies on it.</summary>
    public override void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        if (_lost.Remove(replica) || !epoch.Members.Contains(replica))
        {
            var before = new SortedDictionary<string, RegisterVersion>(StringComparer.Ordinal);
            foreach (var (register, versions) in _held)
            {
                if (versions.Remove(replica, out var version))
                {
                    before.Add(register, version);
                }
            }

            // Other replicas may still be in an earlier epoch, and rely on what this one reported there.
            if (!_before.TryGetValue(replica, out var all))
            {
                _before.Add(replica, all = []);
            }

            all.Add((epoch.Number, before));
        }
    }

    public override void Holds(ReplicaId replica, string register, RegisterVersion version)
    {
        if (!_held.TryGetValue(register, out var versions))
        {
            _held.Add(register, versions = []);
        }

        if (versions.TryGetValue(replica, out var before) && version < before)
        {
            Violate($"{replica} goes back from version {before} of {register} to {version}");
        }

        versions[replica] = version;
    }

    public override void Serves(ReplicaId replica, string register, RegisterVersion version)
    {
        if (!isLinearizable || version.Number == 0)
        {
            return;
        }

        var epoch = book.EpochOf(replica);
        var (quorums, holders) = (book.QuorumsOf(epoch), VoteSet.Empty);
        for (var member = 0; member < quorums.Members.Length; member++)
        {
            holders = Has(quorums.Members[member], register, version, epoch) ? holders.With(member) : holders;
        }

        if (!quorums.IsPhase2Quorum(holders))
        {
            Violate(
                $"{replica} answers by version {version} of {register}, which no quorum has on disk in epoch {epoch}: "
                + $"only {quorums.Show(holders)} of {quorums.Members.Length} voters");
        }
    }

    /// <summary>
    /// The replica's earlier reports count until another replica votes in its place, because a quorum without it
    /// intersects the others that have the version.
    /// </summary>
    public override void LostDisk(ReplicaId replica) => _lost.Add(replica);

    /// <summary>
    /// Whether the replica has reported, to replicas in that epoch, that it has this version or a later one.
    /// </summary>
    private bool Has(ReplicaId replica, string register, RegisterVersion version, long epoch)
    {
        if (_before.TryGetValue(replica, out var all)
            && all.FindIndex(before => before.Epoch > epoch) is >= 0 and var index)
        {
            return all[index].Held.TryGetValue(register, out var past) && past >= version;
        }

        return _held.TryGetValue(register, out var versions) && versions.TryGetValue(replica, out var held)
            && held >= version;
    }
}
