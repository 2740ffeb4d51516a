using Akka.Actor;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>Proposer → gateway: no quorum is reachable for the keys of a local client's commands.</summary>
/// <param name="batch">Commands of one request.</param>
/// <param name="reason">One line for the user.</param>
/// <param name="isRefused">
/// Whether the commands were discarded before being proposed or forwarded, so they may get new sequence numbers.
/// </param>
internal sealed class QuorumMissing(Batch batch, string reason, bool isRefused)
    : INoSerializationVerificationNeeded, IReplyRouterMessage
{
    internal Batch Batch => batch;

    internal string Reason => reason;

    internal bool IsRefused => isRefused;
}
