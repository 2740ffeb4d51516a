using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Requests lower bounds ("floors") for new revisions and fencing tokens, before a restore. It is idempotent, so the
/// sender repeats it until the epoch's <see cref="KeyGeneration"/> shows them. The immediate answer is a
/// <see cref="ChangeEnded"/>, which is a refusal while too few voters are reachable.
/// </summary>
internal sealed record RaiseFloors(long Revision, long Fence) : INoSerializationVerificationNeeded;

/// <summary>
/// Plans the epoch that raises the floors, which are the lower bounds for new revisions and fencing tokens. It changes
/// no quorum and no stored key, so it needs no joint epoch. Owners keep their keys (RetainedOwners.cs). A probe first
/// checks that the quorums are reachable, so that a request that cannot complete is refused with a reason.
/// </summary>
internal sealed class FloorRaising(IEpochHost host, IEpochState state, QuorumProbe probe)
{
    /// <summary>A request that found no quorum must not cause an epoch long after its sender has given up.</summary>
    private static readonly TimeSpan s_requestLifetime = TimeSpan.FromSeconds(10);

    private (RaiseFloors Floors, TimeSpan Until)? _request;
    private TimeSpan _probeStartedAt;
    private string? _obstacle;

    public ChangeEnded OnRequest(RaiseFloors request)
    {
        if (_request is not var (floors, until) || floors != request || host.Now > until)
        {
            (_probeStartedAt, _obstacle) = (host.Now, null);
            probe.Stop();
        }

        _request = (request, host.Now + s_requestLifetime);
        return _obstacle is null
            ? ChangeEnded.Unknown(state.Current, "requested")
            : ChangeEnded.Refused(state.Current, _obstacle);
    }

    public void OnNotice(EpochNotice notice) => probe.OnNotice(notice);

    /// <summary>Null if the floors need not be raised, or cannot be now.</summary>
    public Epoch? NextEpoch()
    {
        var epoch = state.Current;
        if (_request is not var (floors, until) || host.Now > until)
        {
            return null;
        }

        if (!state.IsVoter || epoch.IsJoint)
        {
            return null;
        }

        var raised = epoch.Generation with
        {
            RevisionFloor = Math.Max(epoch.Generation.RevisionFloor, floors.Revision),
            FenceFloor = Math.Max(epoch.Generation.FenceFloor, floors.Fence),
        };
        return raised == epoch.Generation || !PassesProbe(raised)
            ? null
            : epoch.Next(epoch.Voters) with { Generation = raised };
    }

    /// <summary>A probe that fails begins again, because the replicas of a new cluster may still be starting.</summary>
    private bool PassesProbe(KeyGeneration raised)
    {
        var change = state.Current.ToJoint(state.Current.Voters) with { Generation = raised };
        var passes = probe.Check(change, _probeStartedAt, out var error);
        if (passes || error is not null)
        {
            _obstacle = error;
            probe.Stop();
        }

        return passes;
    }
}
