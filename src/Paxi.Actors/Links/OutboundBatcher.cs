using Akka.Actor;

namespace Paxi.Actors.Links;

/// <summary>
/// Decides when the roles' messages leave. It uses no timer: a flush is queued behind everything in the mailbox of the
/// links. So a single message leaves at once, and batches grow with the load.
/// </summary>
/// <param name="links">The links actor, which gets <see cref="FlushDue"/>.</param>
internal sealed class OutboundBatcher(LocalReplica local, EnvelopeSender outgoing, IActorRef links)
{
    private bool _isFlushQueued;

    public void Add(LinksActor.Outbound outbound)
    {
        if (outbound.Start is not 0 && outbound.Start != local.StartNumber)
        {
            // The sender belongs to an earlier start of the roles. Its message would get the epoch of the current one.
            return;
        }

        outgoing.Queue(outbound.To, outbound.Message);
        if (!_isFlushQueued)
        {
            _isFlushQueued = true;
            links.Tell(FlushDue.Instance, links);
        }
    }

    public void Flush()
    {
        _isFlushQueued = false;
        outgoing.FlushAll();
    }

    /// <inheritdoc cref="EnvelopeSender.DiscardQueued"/>
    public void Discard() => outgoing.DiscardQueued();

    internal sealed record FlushDue : INoSerializationVerificationNeeded
    {
        public static readonly FlushDue Instance = new();
    }
}
