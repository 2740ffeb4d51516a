using System.ComponentModel;
using Akka.Actor;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>Proposer → gateway: the keys of these commands, which a client sent here, lack a quorum.</summary>
/// <param name="batch">Commands of one request.</param>
/// <param name="reason">One line for the user.</param>
/// <param name="isRefused">
/// Whether they were discarded without being proposed or forwarded. The client may then send them under new numbers.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class QuorumMissing(Batch batch, string reason, bool isRefused) : INoSerializationVerificationNeeded
{
    internal Batch Batch => batch;

    internal string Reason => reason;

    internal bool IsRefused => isRefused;
}
