using System.Collections.Immutable;
using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <summary>Epochs → replica: the lift takes longer than usual.</summary>
/// <param name="Reason">One line that names the missing voters.</param>
internal sealed record LiftDelayed(string Reason) : INoSerializationVerificationNeeded;

/// <summary>
/// Lifts a cluster whose stored epoch has no cluster ID, or is below <see cref="Epoch.LowestLevel"/>. The replica
/// starts no roles in such an epoch, so they need to know only the current formats.
/// </summary>
/// <remarks>
/// The voters decide up to three ordinary epochs:
/// <list type="number">
/// <item>A joint epoch is rolled back. That is always safe, whereas only the roles could complete it.</item>
/// <item>The cluster gets its ID, which needs the journal ID of every voter (<see cref="MemberJournals"/>).</item>
/// <item>The level is raised. A majority is enough, because every release that may be a peer supports it.</item>
/// </list>
/// Voters of the previous release vote for these epochs like for any other, and keep serving in them.
/// </remarks>
internal sealed class ClusterLift(
    IEpochHost host, IEpochState state, EpochOptions options, MemberJournals journals, EpochPeers peers,
    EpochHeartbeats heartbeats)
{
    /// <summary>A voter is reported as missing when it has not answered for this many heartbeat intervals.</summary>
    private const int SilentIntervals = 4;

    private int _intervals;

    public bool IsPending => !state.IsNew && IsNeeded(state.Current, options.SupportedLevel);

    /// <param name="supportedLevel">See <see cref="EpochOptions.SupportedLevel"/>.</param>
    public static bool IsNeeded(Epoch epoch, int supportedLevel) =>
        epoch.Identity is null || (supportedLevel > 0 && epoch.Level < Epoch.LowestLevel);

    /// <summary>The next step of a pending lift; null if this replica cannot propose it now.</summary>
    public Epoch? NextEpoch()
    {
        var epoch = state.Current;
        if (!epoch.Members.Contains(state.Self))
        {
            return null;
        }

        if (epoch.IsJoint)
        {
            return epoch.ToAborted();
        }

        if (epoch.Identity is null)
        {
            return journals.NextEpoch();
        }

        return epoch.Voters.Any(MayLackLastSweep) ? null : epoch.Next(epoch.Voters) with { Level = Epoch.LowestLevel };
    }

    /// <summary>Asks the members for their epochs and journals, and reports why a pending lift has not ended.</summary>
    public void OnInterval()
    {
        if (!IsPending)
        {
            return;
        }

        foreach (var member in state.Current.Members.Remove(state.Self))
        {
            heartbeats.Query(member);
        }

        if (++_intervals > SilentIntervals)
        {
            host.TellReplica(new LiftDelayed(ExplainDelay(state.Current)));
        }
    }

    /// <summary>
    /// At level 0, no list is kept of the deleted keys that a sweep has erased. A voter can apply that sweep only from
    /// its own copy of the list, so it must learn of the sweep before the next one can run without it.
    /// </summary>
    private bool MayLackLastSweep(ReplicaId voter)
    {
        var epoch = state.Current;
        if (epoch.Level > 0 || voter == state.Self)
        {
            return false;
        }

        // A voter that has lost its journal has no keys to erase.
        return (peers.NumberOf(voter) ?? 0) < epoch.Generation.SweptEpoch && !journals.HasLost(voter);
    }

    private string ExplainDelay(Epoch epoch)
    {
        const string Waits = "must upgrade the data of its cluster before it serves";
        if (!epoch.Members.Contains(state.Self))
        {
            return $"{Waits}, but has no vote; start this release on one of {string.Join(", ", epoch.Voters)}";
        }

        if (!epoch.IsJoint && FindRequiredVoters(epoch) is [_, ..] required)
        {
            return $"{Waits}, which needs every voter; start {string.Join(", ", required)} on the existing data. "
                + "If that data is lost, run the previous release, and remove the voter first (see upgrading.md)";
        }

        var since = host.Now - (SilentIntervals * options.HeartbeatInterval);
        var silent = epoch.Members.Remove(state.Self).RemoveAll(member => peers.HeardAt(member) >= since);
        return silent.IsEmpty
            ? $"{Waits}, and the voters have not decided that yet"
            : $"{Waits}, which needs a majority of the voters; start {string.Join(", ", silent)}";
    }

    private ImmutableArray<ReplicaId> FindRequiredVoters(Epoch epoch) => epoch.Identity is null
        ? epoch.Voters.RemoveAll(journals.TakesPart)
        : [.. epoch.Voters.Where(MayLackLastSweep)];
}
