using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Truncates the instances that a snapshot covers. The set to truncate is the "cut". Recovery also checks proposals for
/// conflicts with executed instances, and could not do that safely for truncated ones. So a majority first raises its
/// "floor", the set on which all its new votes depend, to the cut, and reports the instances that it has seen. This
/// replica truncates when it has committed all of those. In any instance that is still open, that majority's votes
/// depend on the whole cut. A proposal that lacks a part of the cut therefore cannot have taken the fast path, and may
/// become a no-op.
/// <para>
/// The same round prepares a replica to vote in a new epoch: it then has every instance that the voters may have
/// committed or accepted before, and their floors.
/// </para>
/// </summary>
/// <param name="asked">Called when the table includes the instances that a majority has seen.</param>
internal sealed class Checkpointer(
    ReplicaContext context, EPaxosOptions options, InstanceTable table, Outbox outbox, ITimeProvider clock, Action asked)
{
    private readonly OpenRounds<CheckpointRound> _rounds = new(context);

    // A random first round keeps answers from before a restart apart from new ones.
    private long _lastRound = context.Random("checkpoints").NextInt64(1L << 48);
    private bool _mustReportSynced = context.Epoch.IsJoint || !context.Epoch.Voters.Contains(context.Self);
    private Frontier _wantedCut = Frontier.Empty;
    private CheckpointRound? _current;

    public void On(SnapshotStored snapshot)
    {
        foreach (var last in snapshot.Covered.Lasts)
        {
            table[last.Owner].SkipTo(last.Index);
        }

        _wantedCut = table.Collect(column => TruncationIndex(column, snapshot.Oldest[column.Owner]));
        if (_current is not null && !_current.Cut.Covers(table.Gone))
        {
            // The running round would count instances as committed here that the snapshot has only skipped.
            _rounds.End(_current);
            _current = null;
        }

        if (_current is null
            && (_mustReportSynced || (table.FirstOwn == 0 && context.Members.Contains(context.Self))
                || !table.Cut.Covers(_wantedCut)))
        {
            Begin();
        }
    }

    public void On(Checkpoint message)
    {
        table.RaiseFloor(message.Floor);
        outbox.Send(message.From, new Checkpointed(context.Self, message.Round, table.Floor, table.Seen));
    }

    public void On(Checkpointed answer)
    {
        if (!_rounds.TryCount<CheckpointRound>(answer.Round, answer.From, out var round, out _))
        {
            return;
        }

        round.Seen = round.Seen.Union(answer.Seen);
        table.See(answer.Seen);
        table.RaiseFloor(answer.Floor);
        if (context.Quorums.IsPhase1Quorum(round.Answered))
        {
            _rounds.End(round);
            asked();
            CutIfReady();
        }
    }

    /// <summary>
    /// Adopts a peer's cut while no majority answers. The floors already cover that cut, and the peer has committed
    /// what its majority had seen. Otherwise a replica that receives commits but reaches few peers would keep them all.
    /// </summary>
    public void On(PeerHeartbeat heartbeat)
    {
        if (_rounds.Count == 0 || !table.Committed.Covers(heartbeat.Committed))
        {
            return;
        }

        var cut = table.Collect(
            column => Math.Max(column.Cut, Math.Min(_wantedCut[column.Owner], heartbeat.Cut[column.Owner])));
        if (cut.Covers(table.Gone) && !table.Cut.Covers(cut))
        {
            table.RaiseFloor(cut);
            table.CutTo(cut);
        }
    }

    public void OnTick() => _rounds.AskAgain(clock.MonotonicClock, options.RetransmitInterval);

    /// <summary>Truncates if all reported instances are committed. Call it after each commit.</summary>
    public void CutIfReady()
    {
        if (_current is null || _rounds.Count > 0 || !table.Committed.Covers(_current.Seen))
        {
            return;
        }

        table.CutTo(_current.Cut);
        if (_mustReportSynced)
        {
            outbox.Tell(KernelRoles.Epochs, new Synced(context.Epoch.Number));
        }

        (_current, _mustReportSynced) = (null, false);
        if (!table.Cut.Covers(_wantedCut))
        {
            Begin();
        }
    }

    private void Begin()
    {
        _current = new CheckpointRound(new Checkpoint(context.Self, ++_lastRound, _wantedCut))
        {
            SentAt = clock.MonotonicClock,
        };
        _rounds.Add(_current);
        _rounds.Ask(_current);
    }

    /// <summary>The index at which to truncate. Each owner keeps an equal share for lagging replicas.</summary>
    private long TruncationIndex(Column column, long covered)
    {
        var min = Math.Max(column.Gone, covered - (options.Snapshots.RetainSlots / context.Members.Length));
        var bytes = options.Snapshots.RetainBytes / context.Members.Length;
        while (covered > min && (bytes -= column[covered]!.Size) >= 0)
        {
            covered--;
        }

        return Math.Max(covered, column.Gone);
    }

    private sealed class CheckpointRound(Checkpoint question) : Round(question.Round, question)
    {
        public Frontier Cut { get; } = question.Floor;

        public Frontier Seen { get; set; } = Frontier.Empty;
    }
}
