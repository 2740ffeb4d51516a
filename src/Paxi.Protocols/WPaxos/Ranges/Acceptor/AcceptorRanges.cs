using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Phase 1b for a range (rule 1 in RangeMessages.cs). Finding the range's keys needs a scan of the whole table, so the
/// scan runs in steps between the acceptor's other messages.
/// </summary>
internal sealed class AcceptorRanges(
    ReplicaContext context, AcceptorState state, AcceptorStorage storage, IActorRef self)
{
    private const int RowsPerStep = 4096;

    /// <summary>The reports in progress. A replica asks for one range at a time.</summary>
    private readonly Dictionary<ReplicaId, Report> _reports = [];

    public void Receive(IRangeMessage message)
    {
        switch (message)
        {
            case PrepareRange prepare:
                OnPrepare(prepare);
                break;
            case Report report:
                Continue(report);
                break;
            case HigherRange higher:
                OnHigherRange(higher);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the acceptor");
        }
    }

    /// <summary>Begins the report, unless this is a retransmission of one that is in progress.</summary>
    public void OnPromiseDurable(PrepareRange prepare)
    {
        if (_reports.GetValueOrDefault(prepare.From)?.Prepare != prepare)
        {
            Continue(_reports[prepare.From] = new Report(prepare, state.Table.Objects));
        }
    }

    private void OnPrepare(PrepareRange prepare)
    {
        var range = prepare.Range;
        if (!state.Admits(prepare.From, range.IsValid && range.Ballot.Owner == prepare.From))
        {
            return;
        }

        // After a change of the voters, an undecided vote from the higher range could outrank this range's decisions.
        var highest = state.Floors.Overlapping(range.Prefix);
        if (highest.Ballot > range.Ballot)
        {
            context.Links.Send(prepare.From, new HigherRange(context.Self, highest));
            return;
        }

        storage.Persist(state.PromiseRanges([range]), prepare);
    }

    private void OnHigherRange(HigherRange higher)
    {
        if (state.Admits(higher.From, higher.Range.IsValid) && state.PromiseRanges([higher.Range]) is [_, ..] writes)
        {
            storage.Persist(writes);
        }
    }

    /// <summary>Rows keep their indexes within an epoch, so the steps see every row from before the promise.</summary>
    private void Continue(Report report)
    {
        var (from, range) = report.Prepare;
        if (_reports.GetValueOrDefault(from) != report)
        {
            return;
        }

        for (var end = Math.Min(report.Rows, report.Next + RowsPerStep); report.Next < end; report.Next++)
        {
            var key = state.Table.KeyAt(report.Next);
            if (range.Contains(key))
            {
                report.Existing.Add(key);
                report.Found++;
            }
        }

        if (report.Next < report.Rows)
        {
            self.Tell(report, self);
            return;
        }

        _reports.Remove(from);
        context.Links.Send(from, new RangePromise(context.Self, range, report.Existing.ShrunkTo(report.Found)));
    }

    /// <summary>The progress of a scan. The acceptor sends this object to itself to run the next step.</summary>
    private sealed class Report(PrepareRange prepare, int rows) : INoSerializationVerificationNeeded, IRangeMessage
    {
        public PrepareRange Prepare => prepare;

        public int Rows => rows;

        public KeyFilter Existing { get; } = KeyFilter.For(rows);

        public int Next { get; set; }

        public int Found { get; set; }
    }
}
