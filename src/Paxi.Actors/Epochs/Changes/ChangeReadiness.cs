using Paxi.Actors.Replicas;
using static Paxi.Actors.Epochs.ChangePhase;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Takes a change through the phases before its proposal (see <see cref="MembershipChanger"/>): the new voters must
/// catch up, and enough members must be reachable.
/// </summary>
internal sealed class ChangeReadiness(
    IEpochHost host, IEpochState state, MemberJournals journals, MembershipRules rules, QuorumProbe probe,
    ExpectedVoters expected)
{
    public void OnNotice(EpochNotice notice) => probe.OnNotice(notice);

    /// <summary>Updates the phase of the change, and asks the members whose answers are missing.</summary>
    /// <param name="error">Why the change must be refused; null if it can continue.</param>
    /// <returns>Whether the change waits for nothing, except for new voters that are still catching up.</returns>
    public bool Check(RunningChange change, out string? error)
    {
        if (change.Voters.Any(rules.IsCatchingUp))
        {
            // A new voter that was ready may have restarted, perhaps with another journal.
            change.Phase = new CatchingUp();
        }
        else if (change.Phase is CatchingUp)
        {
            var identity = state.Current.Identity is { } cluster ? journals.WithJournals(cluster, change.Voters) : null;
            (change.Phase, change.Since) = (new Probing(identity), host.Now);
        }

        error = null;
        if (!probe.Check(change.JointAfter(state.Current), change.Since, out var obstacle))
        {
            error = obstacle is null ? null : $"{obstacle}; {change.Unchanged}";
            return false;
        }

        if (change.Voters.Except(state.Current.Voters).ToArray() is [_, ..] added
            && rules.AreHeardSince(added, change.Since))
        {
            expected.Record(added, host.Now);
        }

        return true;
    }

    /// <summary>Call this when the change has ended.</summary>
    public void Stop() => probe.Stop();
}
