using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Chain;

/// <content>
/// Where reads are answered: at the tail, or with CRAQ at every replica. It must hold a lease when the read has come: then nothing was decided without it, so all that anybody was told is here.
/// </content>
internal sealed partial class ChainActor
{
    /// <summary>Only the tail passes on a read that came so far, to the head: it has no lease.</summary>
    private const int HopsToLog = 2;

    private readonly DirtyKeys? _dirty;
    private readonly List<Batch> _toAsk = [];
    private readonly SortedDictionary<long, (Batch[] Reads, TimeSpan Since)> _asking = [];

    /// <summary>Commands in both.</summary>
    private int _unanswered;
    private TimeSpan _leaseUntil;
    private long _round;
    private long _reads;
    private long _asked;

    private ReadFilter Filter => field ??= new ReadFilter(_context.OwnStateMachine);

    private void OnPropose(Propose propose)
    {
        if (_options.HasLeases && !(IsHead && !_waiting.IsEmpty) && Filter.IsReadOnly(propose.Batch))
        {
            OnReads(propose.Batch, propose.Hops);
        }
        else if (IsHead || !_options.IsCraq || !_options.HasLeases)
        {
            // Reads that come with writes, or find some that wait, cost nothing there.
            OnWrites(propose.Batch);
        }
        else
        {
            var (reads, writes) = Filter.Split(propose.Batch);
            OnWrites(writes);
            if (!reads.IsNoOp)
            {
                OnReads(reads, propose.Hops);
            }
        }
    }

    private void OnReads(Batch reads, int hops)
    {
        if ((IsTail || _dirty is not null) && HasBegun && Now < _leaseUntil)
        {
            if (_dirty?.Touch(reads, _log.Decided) == true)
            {
                if (_unanswered > 0 && _unanswered + reads.Count > _options.MaxWaiting)
                {
                    _context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(reads, RefusalReason.Overloaded, null), Self);
                    return;
                }

                _unanswered += reads.Count;
                _toAsk.Add(reads);
                _flusher.Queue();
            }
            else
            {
                Read(reads, _log.Decided);
            }
        }
        else if (IsTail || hops >= HopsToLog)
        {
            OnWrites(reads);
        }
        else
        {
            PassOn(reads, Tail);
        }
    }

    private void Read(Batch reads, long slot)
    {
        _reads += reads.Count;
        _context.Role(ChainProtocol.Log.Learner).Tell(new ReadAt(reads, slot, Now + _options.ReadPatience), Self);
    }

    private void PassOn(Batch batch, ReplicaId to) =>
        _context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(batch, RefusalReason.NoLeader, to), Self);

    // CRAQ: what the tail has decided is here, so the answer is never waited for.

    private void AskTail()
    {
        if (_toAsk.Count > 0)
        {
            _asked++;
            _asking.Add(++_round, ([.. _toAsk], Now));
            _toAsk.Clear();
            _context.Links.Send(Tail, new DecidedQuery(_self, _round));
        }
    }

    private void OnDecidedTo(DecidedTo answer)
    {
        Learn(answer.Decided, answer.From);
        Advance();
        if (_asking.Remove(answer.Round, out var asking))
        {
            foreach (var reads in asking.Reads)
            {
                _unanswered -= reads.Count;
                Read(reads, answer.Decided);
            }
        }
        else if (_place < 0)
        {
            OnFollowed(answer.Decided);
        }
    }

    private void AskTailAgain()
    {
        foreach (var (round, (reads, since)) in _asking.ToArray())
        {
            if (Now - since > _options.ReadPatience)
            {
                _asking.Remove(round);
                _unanswered -= reads.Sum(static batch => batch.Count);
            }
            else
            {
                _context.Links.Send(Tail, new DecidedQuery(_self, round));
            }
        }
    }
}
