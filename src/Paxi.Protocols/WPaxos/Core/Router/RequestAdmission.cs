using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The first step of every request at the router. It refuses a batch while too many commands wait, splits it by
/// object, and passes on the parts that can be served now.
/// </summary>
/// <param name="route">Receives one session's commands for one object, or one transaction.</param>
internal sealed class RequestAdmission(
    RouterContext router, OwnerPool owners, ObjectSplitter splitter, RouterSweep sweep, RouterMoves moves,
    Action<OwnedPart, OwnedRequest> route)
{
    private readonly QuorumFilter _quorumFilter = new(router, owners);
    private long _commands;

    /// <summary>The delegate is kept, so that a request does not allocate one.</summary>
    private Action<OwnedPart, OwnedRequest> OnEachPart => field ??= OnPart;

    public void OnPropose(Propose propose)
    {
        // An idle router takes a batch of any size, which could otherwise never be served.
        if (owners.Waiting > 0 && owners.Waiting + propose.Batch.Count > router.Options.MaxWaiting)
        {
            router.Counts.Refused += propose.Batch.Count;
            var refused = new ProposalRefused(propose.Batch, RefusalReason.Overloaded, Leader: null);
            router.Tell(KernelRoles.Gateway, refused);
            return;
        }

        _commands += propose.Batch.Count;

        // An erased key has forgotten which writes it executed, so late duplicates are answered here and removed from
        // the batch. Usually there are none, and the batch passes unchanged.
        if (sweep.AnswerLateWrites(propose) is { } remaining)
        {
            splitter.Split(remaining, OnEachPart);
            _quorumFilter.Report();
        }
    }

    public (string, object)[] Status() => [("commands", _commands)];

    private void OnPart(OwnedPart part, OwnedRequest request)
    {
        if (request.Hops == 0)
        {
            moves.CountClientRequest();
        }

        if (_quorumFilter.Refuses(part, request))
        {
            // The filter's report tells the client.
            router.Counts.Dropped.Add(request.Batch.Count);
        }
        else if (sweep.IsFrozen(part))
        {
            // The key is about to be erased. The client retries.
            router.Drop(request);
        }
        else
        {
            route(part, request);
        }
    }
}
