using System.Collections.Immutable;

namespace Paxi.Actors.Epochs;

/// <content>
/// Who takes part, for protocols that decide only with all who do. Each voter tells with its beats whom it does not hear. Whoever most voters miss is left out, and while some that are alive do not hear each other, the one with most such links, of equals the last;
/// who was left out, hears all of them again and has caught up takes part again, as the last one. The voters stay who they are, so a majority of them can always decide that.
/// </content>
public sealed partial class EpochsActor
{
    private TimeSpan _beatDueAt;

    private bool KeepsLineup => _options.LeavesOutAfter > TimeSpan.Zero;

    /// <summary>As long as nobody was left out all voters have taken part in everything.</summary>
    private Lineup Lineup => _epoch.Lineup ?? new Lineup(_epoch.Voters, _epoch.Voters.Length);

    /// <summary>With who is known by now to hold all that was decided before; null while nobody is.</summary>
    private Lineup? SyncedLineup => Following(Lineup.Members);

    /// <summary>Why these cannot be all the voters, in one line; null when they can, or when nobody is left out.</summary>
    private string? LineupFault(IEnumerable<ReplicaId> voters) => !KeepsLineup || SyncedLineup?.For([.. voters]) is not null ? null
        : $"of {Lineup}, who take part, nobody would be left who has everything and is heard";

    /// <summary>The next epoch with others taking part; null when those that do can go on, and nobody else could.</summary>
    private Epoch? Relined()
    {
        if (!KeepsLineup || IsNew || _epoch.IsJoint || _epoch.Identity is null || !_epoch.Voters.Contains(_self))
        {
            return null;
        }

        var (lineup, fresh) = (Lineup, FreshVoters());
        if (2 * fresh.Length <= _epoch.Voters.Length)
        {
            return null;
        }

        List<ReplicaId> staying = [.. lineup.Members.Where(member => !HasLost(member) && 2 * fresh.Count(other => Misses(other, member)) <= _epoch.Voters.Length)];
        while (staying.Count > 1 && staying.AsEnumerable().Reverse().MaxBy(Apart) is var worst && Apart(worst) > 0)
        {
            staying.Remove(worst);
        }

        foreach (var voter in fresh.Where(HasCaughtUp))
        {
            if (staying.TrueForAll(member => MayJoin(member, voter)))
            {
                staying.Add(voter);
            }
        }

        if (!staying.Exists(IsWhole))
        {
            return Gathering(fresh) is { } gathering ? _epoch.ToLineup(gathering) : null;
        }

        if (staying.Count == 1 && fresh.Length > 1)
        {
            // What is acknowledged would be on one disk, and another replica is alive that can join.
            return null;
        }

        // A member forgets at its next start that it is whole, so where no second copy is on record an epoch says it.
        var hasNewCopy = lineup is { Whole: < 2, HasSecondCopy: false } && staying.Count(IsWhole) > 1;
        return !hasNewCopy && lineup.Members.Length == staying.Count && staying.TrueForAll(lineup.Has) ? null : _epoch.ToLineup(Following(staying)!);

        int Apart(ReplicaId member) => staying.Count(other => other != member && AreApart(member, other));
    }

    /// <summary>
    /// These members in the next epoch; null when none is whole. A second whole one that is left out keeps all that is decided in this epoch, and the other members get all that is decided later.
    /// </summary>
    private Lineup? Following(IEnumerable<ReplicaId> members) =>
        Lineup.Of(members, IsWhole) is var next && (Lineup.HasSecondCopy || Lineup.Members.Count(IsWhole) > 1) ? next?.WithSecondCopy() : next;

    /// <summary>All other voters, when the only whole one has lost its journal. For one that is merely silent they wait: a gathering needs each of them, and it may come back first.</summary>
    private Lineup? Gathering(IEnumerable<ReplicaId> fresh)
    {
        ImmutableArray<ReplicaId> others = [.. Lineup.Members.Union(_epoch.Voters).Skip(1)];
        return Lineup.HasSecondCopy && HasLost(Lineup.Members[0]) && others.All(voter => fresh.Contains(voter) && !HasLost(voter)) ? Lineup.Gathering(others) : null;
    }

    /// <summary>It says itself when it has all that the epoch began with; since then nothing was decided without it.</summary>
    private bool IsWhole(ReplicaId member) => Lineup.IsWhole(member) || (Lineup.Has(member) && IsSynced(member));

    private bool HasCaughtUp(ReplicaId voter) => !Lineup.Has(voter) && IsSynced(voter);

    private bool IsSynced(ReplicaId replica) =>
        replica == _self ? IsDurablySynced : _peers.IsSynced(replica, Number);

    /// <summary>
    /// Whether all whole members among these voters repair their journals, so that the only intact copy may be on a
    /// replica that leaves.
    /// </summary>
    private bool LacksIntactCopy(ImmutableArray<ReplicaId> voters) =>
        KeepsLineup && voters.Any(IsWhole) && voters.Where(IsWhole).All(IsRepairing);

    private bool IsRepairing(ReplicaId replica) =>
        replica == _self ? _context.UnderRepair.Value : _peers.IsRepairing(replica);

    /// <summary>Both are alive, and the link between them is cut. Who misses one that has just died may be the first to say so.</summary>
    private bool AreApart(ReplicaId one, ReplicaId other) => IsAlive(one) && IsAlive(other) && (Misses(one, other) || Misses(other, one));

    /// <summary>
    /// Each must hear the other: one that takes part again would else be left out again, and all would wait for it meanwhile. Whoever does not has said so when the epoch is as old as the time for that.
    /// </summary>
    private bool MayJoin(ReplicaId member, ReplicaId voter) =>
        IsEpochOld && HasTold(member) && HasTold(voter) && !Misses(member, voter) && !Misses(voter, member);

    private bool IsEpochOld => Now - _watchedSince >= _options.LeavesOutAfter + (2 * _options.BeatInterval);

    private bool IsAlive(ReplicaId voter) => voter == _self || (_heard.TryGetValue(voter, out var heard) && Now - heard.At < _options.LeavesOutAfter / 2);

    private bool HasTold(ReplicaId voter) => voter == _self || (_heard.ContainsKey(voter) && _peers.NumberOf(voter) == Number);

    private bool Misses(ReplicaId voter, ReplicaId other) => voter == _self ? IsMissed(other) : _heard.TryGetValue(voter, out var heard) && heard.Missed.Contains(other);

    /// <summary>What others said while this replica stood still waits in its mailbox: they were not silent.</summary>
    private void ForgivePause()
    {
        if (KeepsLineup && Now - _beatDueAt > 2 * _options.BeatInterval)
        {
            ForgetHeard();
        }

        _beatDueAt = Now;
    }
}
