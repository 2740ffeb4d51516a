using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <summary>A role → epochs: end a sweep with an epoch that has the same voters, unless another comes first.</summary>
/// <param name="Number">The role's epoch.</param>
/// <param name="Generation">The next generation to commit the sweep, or the current one to abort it.</param>
/// <param name="Placement">Must give the current quorums, and every voter must support it.</param>
internal sealed record EndSweep(long Number, KeyGeneration Generation, Placement? Placement)
    : INoSerializationVerificationNeeded;

/// <summary>Plans the epoch that ends a sweep, which erases deleted keys. SweepMessages.cs has the protocol.</summary>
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
