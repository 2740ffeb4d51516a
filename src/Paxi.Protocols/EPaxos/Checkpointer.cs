using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Forgets the instances that a snapshot covers. That takes a round, since validation asks about executed instances
/// too, and either wrong answer is fatal. A majority raises its floor to the cut and tells what it has seen; when all
/// of that is committed here, the cut is made. Whatever is open here after it got that majority's votes above the
/// floor: if its proposal lacks a part of the cut, it has not taken the fast path, and may become a no-op.
/// <para>
/// The same round makes a replica fit to vote in a new epoch: it then has all that the voters may have committed or
/// accepted before, and their floors.
/// </para>
/// </summary>
/// <param name="asked">Told when the table knows what a majority has seen.</param>
internal sealed class Checkpointer(
    ReplicaContext context, EPaxosOptions options, InstanceTable table, Outbox outbox, ITimeProvider clock, Action asked)
{
    private readonly OpenRounds<Asking> _rounds = new(context);
    private long _number = context.Random("checkpoints").NextInt64(1L << 48);
    private bool _owesSync = context.Epoch.IsJoint || !context.Epoch.Voters.Contains(context.Self);
    private Frontier _wanted = Frontier.Empty;
    private Asking? _current;

    public void On(SnapshotStored snapshot)
    {
        foreach (var last in snapshot.Covered.Lasts)
        {
            table[last.Owner].SkipTo(last.Index);
        }

        _wanted = table.Collect(column => Retain(column, snapshot.Oldest[column.Owner]));
        if (_current is not null && !_current.Cut.Covers(table.Gone))
        {
            // It would take instances for committed here that a snapshot has skipped.
            _rounds.End(_current);
            _current = null;
        }

        if (_current is null && (_owesSync || (table.FirstOwn == 0 && context.Members.Contains(context.Self)) || !table.Cut.Covers(_wanted)))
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
        if (!_rounds.TryCount<Asking>(answer.Round, answer.From, out var round, out _))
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
    /// While no majority answers, a peer's checkpoint serves: the floors cover its cut, and it has committed what its
    /// majority had seen. Else a replica that gets commits and reaches few would keep them all.
    /// </summary>
    public void On(Beat beat)
    {
        if (_rounds.Count == 0 || !table.Committed.Covers(beat.Committed))
        {
            return;
        }

        var cut = table.Collect(column => Math.Max(column.Cut, Math.Min(_wanted[column.Owner], beat.Cut[column.Owner])));
        if (cut.Covers(table.Gone) && !table.Cut.Covers(cut))
        {
            table.RaiseFloor(cut);
            table.CutTo(cut);
        }
    }

    public void OnTick() => _rounds.AskAgain(clock.MonotonicClock, options.RetransmitInterval);

    /// <summary>After a commit.</summary>
    public void CutIfReady()
    {
        if (_current is null || _rounds.Count > 0 || !table.Committed.Covers(_current.Seen))
        {
            return;
        }

        table.CutTo(_current.Cut);
        if (_owesSync)
        {
            outbox.Tell(KernelRoles.Epochs, new Synced(context.Epoch.Number));
        }

        (_current, _owesSync) = (null, false);
        if (!table.Cut.Covers(_wanted))
        {
            Begin();
        }
    }

    private void Begin()
    {
        _current = new Asking(new Checkpoint(context.Self, ++_number, _wanted)) { SentAt = clock.MonotonicClock };
        _rounds.Add(_current);
        _rounds.Ask(_current);
    }

    /// <summary>Where to cut: each owner has its share of what is kept for replicas that lag a little.</summary>
    private long Retain(Column column, long covered)
    {
        var least = Math.Max(column.Gone, covered - (options.Snapshots.RetainSlots / context.Members.Length));
        var bytes = options.Snapshots.RetainBytes / context.Members.Length;
        while (covered > least && (bytes -= column[covered]!.Size) >= 0)
        {
            covered--;
        }

        return Math.Max(covered, column.Gone);
    }

    private sealed class Asking(Checkpoint question) : Round(question.Round, question)
    {
        public Frontier Cut { get; } = question.Floor;

        public Frontier Seen { get; set; } = Frontier.Empty;
    }
}
