using System.ComponentModel;
using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <summary>A role → epochs: decide one more epoch with the same voters, unless another comes first.</summary>
/// <param name="Number">The role's epoch.</param>
/// <param name="Generation">The next generation commits the sweep, and the current one aborts it.</param>
/// <param name="Placement">Must give the current quorums, and every voter must support it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record EndSweep(long Number, KeyGeneration Generation, Placement? Placement)
    : INoSerializationVerificationNeeded;

/// <summary>The epoch that this replica proposes to end a sweep of deleted keys.</summary>
internal sealed class SweepEnding(IEpochState state)
{
    private EndSweep? _request;

    /// <summary>The first request of an epoch counts, so a driver that times out still tries to commit.</summary>
    public void OnRequest(EndSweep request) => _request = _request?.Number >= request.Number ? _request : request;

    /// <summary>Null if no sweep of the current epoch is to be ended.</summary>
    public Epoch? NextEpoch() => _request is { } request && request.Number == state.Number && !state.Current.IsJoint
        ? state.Current.Next(state.Current.Voters) with
        {
            Generation = request.Generation,
            Placement = request.Placement,
        }
        : null;
}
