using Paxi.Actors.Compatibility;
using Paxi.Actors.Epochs.Peers;
using Paxi.Actors.Epochs.State;
using Paxi.Actors.Roles;
using static Paxi.Actors.Epochs.Changes.ChangePhase;

namespace Paxi.Actors.Epochs.Changes;

/// <summary>
/// Takes a change through the phases before its proposal (see <see cref="MembershipChanger"/>): the new voters must
/// catch up, the voters must support its epochs, and enough members must be reachable.
/// </summary>
internal sealed class ChangeReadiness(
    IEpochHost host, IEpochState state, EpochOptions options, MemberJournals journals, MembershipRules rules,
    QuorumProbe probe, VoterSupport support, ExpectedVoters expected)
{
    /// <summary>The heartbeat intervals within which every voter must confirm that it supports a placement.</summary>
    private const int SupportIntervals = 8;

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

        if (!IsSupported(change, out error))
        {
            return false;
        }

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

    /// <summary>It is an error if a voter does not confirm in time that it can enter the change's epochs.</summary>
    private bool IsSupported(RunningChange change, out string? error)
    {
        error = null;
        var unconfirmed = change.Placement is null ? [] : support.AskUnconfirmed(change.Since);
        unconfirmed = Array.FindAll(unconfirmed, voter => voter.Zone != change.Loss?.Zone);
        if (unconfirmed.Length > 0 && host.Now - change.Since > SupportIntervals * options.BeatInterval)
        {
            var needs = change.Loss is null
                ? "the first placement needs the agreement of every voter"
                : "the removal needs the agreement of every survivor";
            error = $"{needs}, and there is none from "
                + $"{string.Join(", ", unconfirmed)} (down, unreachable, or of release 0.3.0 or earlier); "
                + "start or upgrade those replicas, and try again";
        }

        return unconfirmed.Length == 0;
    }
}
