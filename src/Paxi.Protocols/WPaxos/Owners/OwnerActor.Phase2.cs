using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos;

/// <content>Phase 2: owning.</content>
internal sealed partial class OwnerActor
{
    /// <summary>Open proposals of one object are at most this many bytes, or one command.</summary>
    private const long MaxOpenBytes = 1 << 20;

    /// <summary>Slots that are proposed again at a time.</summary>
    private const int LargestRecovery = 4096;

    private readonly List<OwnedRequest> _taken = [];
    private ObjectSlots? _slots;

    /// <summary>The last slot that phase 1 knew of: before it is decided again there are no reads.</summary>
    private long _recovered;

    /// <summary>
    /// What phase 1 found goes as fast as messages hold it: after an epoch began, or a crash, that is every slot since the last checkpoint, and requests wait behind it.
    /// </summary>
    private bool HasRoom => HasRecovered ? _slots!.Open < LargestRecovery && _slots.Bytes < MaxOpenBytes : _slots!.Open < _options.Pipeline;

    /// <summary>Slots that phase 1 left to be proposed again.</summary>
    private bool HasRecovered => _phase1 is { } phase1 && _slots!.Last < phase1.Last;

    /// <summary>
    /// Whether reads may be answered from what is decided. What this owner has proposed since is no obstacle: it is not answered yet, so a read need not see it.
    /// </summary>
    private bool CanRead => _state == State.Owning && !_isRecovering && _slots!.Decided >= _recovered && _tie == TieState.Free && _reservation is null;

    private void AskRead(OwnedRequest request) =>
        Context.Parent.Tell(new OfferRead(new Place(_object, _slots!.Ballot, _slots.Decided + 1), request), Self);

    /// <summary>Proposes while the pipeline has room: first what phase 1 found, then what waits.</summary>
    private void Fill()
    {
        while (_state == State.Owning && !_isRecovering && HasRoom)
        {
            var found = HasRecovered ? _phase1!.VoteIn(_slots!.Last + 1) : null;
            if (Math.Max(_slots!.Decided, found?.Decided ?? 0) < _slots.LastTying)
            {
                // Behind a hold or commit goes only what knows it to be decided: so who finds votes later can tell which of them are dead.
                break;
            }

            if (HasRecovered)
            {
                Offer(found?.Batch ?? Batch.NoOp, found?.Share, [], decided: found?.Decided ?? 0);
            }
            else if (_reservation is not null)
            {
                _ = IsFree();
                TellReserved();
                break;
            }
            else if (!IsFree())
            {
                break;
            }
            else if (_waiting.TryPeek(out var first) && first.Request.IsRead && CanRead)
            {
                AskRead(_waiting.Dequeue().Request);
            }
            else if (_waiting.TryPeek(out var next) && (_slots!.Open == 0 || _slots.Bytes + next.Request.Batch.Payload.Length <= MaxOpenBytes))
            {
                _phase1 = null;
                OfferWaiting();
            }
            else
            {
                break;
            }
        }
    }

    /// <summary>The oldest, and those behind it as far as they fit.</summary>
    private void OfferWaiting()
    {
        var count = 0;
        var bytes = _slots!.Bytes;
        while (_waiting.TryPeek(out var next))
        {
            var batch = next.Request.Batch;
            if (_taken.Count > 0 && (count + batch.Count > _options.MaxBatchCommands || bytes + batch.Payload.Length > Math.Min(MaxOpenBytes, _options.MaxBatchBytes)))
            {
                break;
            }

            _taken.Add(_waiting.Dequeue().Request);
            count += batch.Count;
            bytes += batch.Payload.Length;
        }

        OwnedRequest[] requests = [.. _taken];
        _taken.Clear();
        Offer(BatchWriter.Join(Array.ConvertAll(requests, static request => request.Batch)), null, requests, isOwn: true);
    }

    /// <param name="decided">What a vote that is proposed again knew to be decided.</param>
    private void Offer(Batch batch, Share? share, OwnedRequest[] requests, bool isOwn = false, long decided = 0)
    {
        var slot = _slots!.Last + 1;
        var proposal = WPaxosWire.Formed(new Proposal(new Place(_object, _slots.Ballot, slot), batch, share, Math.Max(decided, _slots.Decided)));
        _slots.Add(proposal, slot, requests, isOwn);
        Context.Parent.Tell(new Offer(proposal, requests.Length > 0), Self);
    }

    private void OnDecided(SlotDecided decided)
    {
        if (_state != State.Owning || decided.Ballot != _slots!.Ballot)
        {
            return;
        }

        _slots.Decide(decided.Slot, decided.Told);
        while (_slots.TakeDecided() is { } next)
        {
            _losses = Math.Max(0, _losses - 1);
            Context.Parent.Tell(next, Self);
            OnPutDecided(next.Proposal.Place.Slot);
        }

        Fill();
    }
}
