using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Requests an epoch whose <see cref="KeyGeneration"/> has at least these floors, before a restore. It has no answer.
/// It is idempotent, so the sender repeats it until the epoch shows the floors.
/// </summary>
internal sealed record RaiseFloors(long Revision, long Fence) : INoSerializationVerificationNeeded
{
    /// <summary>Whether the format of the epoch has floors.</summary>
    public static bool IsPossibleIn(Epoch epoch) => epoch.Level > 0 || epoch.HasPlacement;
}

/// <summary>
/// The epoch that this replica proposes to raise the floors. It changes no quorum and no stored key, so one step is
/// enough, and replicas of release 0.4.0 apply it alike.
/// </summary>
internal sealed class FloorRaising(IEpochHost host, IEpochState state)
{
    /// <summary>A request that found no quorum must not cause an epoch long after its sender has given up.</summary>
    private static readonly TimeSpan s_lifetime = TimeSpan.FromSeconds(10);

    private (RaiseFloors Floors, TimeSpan Until)? _request;

    public void OnRequest(RaiseFloors request) => _request = (request, host.Now + s_lifetime);

    /// <summary>Null if the floors need not be raised, or cannot be now.</summary>
    public Epoch? NextEpoch()
    {
        var epoch = state.Current;
        if (_request is not var (floors, until) || host.Now > until
            || !state.IsVoter || epoch.IsJoint || !RaiseFloors.IsPossibleIn(epoch))
        {
            return null;
        }

        var raised = epoch.Generation with
        {
            RevisionFloor = Math.Max(epoch.Generation.RevisionFloor, floors.Revision),
            FenceFloor = Math.Max(epoch.Generation.FenceFloor, floors.Fence),
        };
        return raised == epoch.Generation ? null : epoch.Next(epoch.Voters) with { Generation = raised };
    }
}
