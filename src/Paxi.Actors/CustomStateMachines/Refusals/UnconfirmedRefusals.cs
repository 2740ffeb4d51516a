using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>
/// Decides whether this replica has diverged after its custom state machine refused a command. It tracks those slots
/// until it knows what the voters did with the command. Each slot gets one of these verdicts, in the order of the
/// slots:
/// <list type="bullet">
/// <item>At least half of the voters executed the command, so this replica has <see cref="Diverged"/>.</item>
/// <item>A majority refused it, so the refusal stands. The other voters are awaited briefly, because the client must
/// not be told "failed" if one of them executed the command.</item>
/// <item>One voter executed it, and the silent ones would make it half: <see cref="MayHaveDiverged"/> until they
/// report. The same holds if they make half only together with voters that have installed their snapshots.</item>
/// <item>
/// A voter stays silent, and makes half together with those that have installed its snapshot. Their state is correct
/// whatever it did, so this replica copies it (<see cref="IsDivergenceAssumed"/>).
/// </item>
/// <item>
/// One voter executed it, and makes half with those that no longer know the slot. This replica copies their state.
/// </item>
/// </list>
/// Between two replicas only the first difference counts, since later ones may follow from it. A peer that refused what
/// was executed here is no reason to give up this state, so two replicas never take each other's state.
/// </summary>
/// <param name="begin">The slot of the snapshot that the state was read from.</param>
/// <param name="source">The sender of that snapshot; null if it came from the local journal.</param>
internal sealed class UnconfirmedRefusals(MachineMonitor monitor, long begin, ReplicaId? source = null)
{
    /// <summary>The maximum number of refused commands that wait for a verdict (see RefusalMessages.cs).</summary>
    public const int MaxCommands = 1 << 18;

    /// <summary>A silent voter is waited for this many timeouts before a state is fetched without its report.</summary>
    private const int MaxSilentTimeouts = 8;

    private readonly Queue<OpenSlot> _undecided = new();

    /// <summary>The tail of <see cref="_undecided"/>, from the first slot that no majority has refused.</summary>
    private readonly Queue<OpenSlot> _unconfirmed = new();
    private readonly Dictionary<ReplicaId, PeerState> _peers = [];
    private int _commands;

    public RefusalHistory History { get; } = new(
        monitor.Start ^ unchecked((ulong)begin * 0x9E37_79B9_7F4A_7C15), begin, source);

    public DisputedCommands Disputed { get; } = new();

    /// <summary>The first slot without a verdict, or the one that diverged. Later refusals are held.</summary>
    public long FirstUndecided => Diverged?.Slot ?? (_undecided.TryPeek(out var open) ? open.Slot : long.MaxValue);

    /// <summary>The first slot in which the state may be wrong. No result computed from there on may be sent.</summary>
    public long FirstUnconfirmed =>
        Diverged?.Slot ?? (_unconfirmed.TryPeek(out var open) ? open.Slot : long.MaxValue);

    /// <summary>Whether the reports of silent voters could still show that this replica has diverged.</summary>
    public bool MayHaveDiverged { get; private set; }

    /// <summary>With <see cref="Diverged"/>: whether it is unknown if those voters executed the command.</summary>
    public bool IsDivergenceAssumed { get; private set; }

    /// <summary>The slot, and the voters that executed what was refused there; null while they are too few.</summary>
    public (long Slot, ReplicaId[] Executors)? Diverged { get; private set; }

    /// <param name="refused">The refused commands of the entry, in order.</param>
    public void Add(LogEntry entry, List<(ulong Session, long Sequence)> refused, TimeSpan now)
    {
        var (bits, commands, index) = (new byte[(entry.Batch.Count + 7) / 8], new List<Refused>(refused.Count), 0);
        for (var reader = new BatchReader(entry.Batch); reader.NextBlock();)
        {
            for (; reader.NextCommand(); index++)
            {
                if (commands.Count < refused.Count && refused[commands.Count] == (reader.Session, reader.Sequence))
                {
                    bits[index >> 3] |= (byte)(1 << (index & 7));
                    commands.Add(new Refused(reader.Session, reader.Sequence, index));
                }
            }
        }

        History.Add(new SlotRefusals(entry.Slot, bits));
        if (Diverged is null && _commands < MaxCommands)
        {
            var open = new OpenSlot(entry.Slot, commands, now);
            _undecided.Enqueue(open);
            _unconfirmed.Enqueue(open);
            _commands += commands.Count;
        }
        else if (Diverged is null)
        {
            Disputed.AddAll(now);
        }
    }

    /// <summary>Queries the voters whose reports are missing, unless they were queried within the timeout.</summary>
    public void Ask(ReplicaContext context, TimeSpan now, TimeSpan timeout)
    {
        foreach (var peer in Diverged is null ? context.Members : [])
        {
            if (peer == context.Self || monitor.NeverReports(peer))
            {
                continue;
            }

            var peerState = StateOf(peer);
            var isReportMissing = peerState.ComparedTo < History.Last;
            var wasAskedRecently = peerState.AskedAt is { } at && now - at < timeout;
            if (isReportMissing && !wasAskedRecently)
            {
                (peerState.AskedAt, peerState.AskedTo) = (now, History.Last);
                var query = new RefusalQuery(context.Self, context.LogName, peerState.ComparedTo, History.Last);
                monitor.Role.Tell(new ToPeer(peer, query), null);
            }
        }
    }

    /// <param name="report">A voter's report.</param>
    public void OnReport(RefusalReport report)
    {
        var peerState = StateOf(report.From);
        if (peerState.HistoryId != report.Book && peerState.HistoryId is not null)
        {
            _peers[report.From] = peerState = NewPeerState();
        }

        (peerState.HistoryId, peerState.IsDiverged) = (report.Book, report.IsDiverged);
        var last = Math.Min(report.Last, History.Last);
        if (report.After != peerState.ComparedTo || last <= peerState.ComparedTo)
        {
            return;
        }

        var theirs = report.Slots.ToDictionary(static one => one.Slot, static one => one.Bits);
        peerState.RefusedFirst ??= RefusedFirst(theirs, Math.Max(report.Since, History.Since), last);
        foreach (var open in _undecided.SkipWhile(open => open.Slot <= report.After)
            .TakeWhile(open => open.Slot <= last))
        {
            if (open.Slot > report.Since)
            {
                open.Reports[report.From] =
                    new SlotReport(theirs.GetValueOrDefault(open.Slot, []), peerState.MayBeCopied);
            }
            else
            {
                open.Reports.TryAdd(report.From, new SlotReport(null, peerState.MayBeCopied, report.Source));
            }
        }

        (peerState.ComparedTo, peerState.AskedAt) = (last, null);
        peerState.IsLate &= last < peerState.AskedTo;
    }

    /// <summary>Decides every slot for which enough reports have arrived.</summary>
    /// <param name="timeout">
    /// How long to wait for a voter whose report is not required. This happens only once until it answers.
    /// </param>
    public void Decide(ReplicaContext context, TimeSpan now, TimeSpan timeout)
    {
        MayHaveDiverged = false;
        while (_undecided.TryPeek(out var open) && TryConfirmRefusal(open, context, now - open.At, timeout))
        {
            _commands -= _undecided.Dequeue().Commands.Count;
        }

        if (Diverged is not null)
        {
            _undecided.Clear();
            _unconfirmed.Clear();
        }

        while (_unconfirmed.TryPeek(out var open) && (open.Slot < FirstUndecided || MajorityRefused(open, context)))
        {
            _unconfirmed.Dequeue();
        }
    }

    private static bool MajorityRefused(OpenSlot open, ReplicaContext context) =>
        2 * context.Members.Count(voter => voter == context.Self
            || (open.Reports.TryGetValue(voter, out var reported) && reported.Bits is not null
                && !open.Commands.Exists(reported.Executed)))
        > context.Members.Length;

    /// <summary>Applies the rules above. Returns false if the slot must wait, or this replica has diverged.</summary>
    private bool TryConfirmRefusal(OpenSlot open, ReplicaContext context, TimeSpan waited, TimeSpan timeout)
    {
        var (voters, half) = (context.Members, (context.Members.Length + 1) / 2);
        var reported = open.Reports.Where(one => one.Value.Bits is not null && voters.Contains(one.Key)).ToList();
        var executed = open.Commands.FindAll(command => reported.Exists(one => one.Value.Executed(command)));
        var executors = executed
            .Select(command =>
                WithSnapshotRecipients(
                    from one in reported where one.Value.MayBeCopied && one.Value.Executed(command) select one.Key))
            .MaxBy(static replicas => replicas.Length) ?? [];
        if (executors.Length >= half)
        {
            Diverged = (open.Slot, [.. executors.Order()]);
            return false;
        }

        var unreported = voters.Where(voter => voter != context.Self && !open.Reports.ContainsKey(voter)).ToList();
        var awaited = unreported.Where(voter => !monitor.NeverReports(voter)).Select(StateOf).ToList();

        // This is about the commands that no replica is known to have executed. A quorum that is not a majority keeps
        // the log going, so it suffices here too.
        var refusers = reported.Select(static one => one.Key).Append(context.Self).Select(context.Quorums.IndexOf)
            .Where(static index => index >= 0).Aggregate(VoteSet.Empty, static (set, index) => set.With(index));
        var enoughRefused = refusers.Count + unreported.Count - awaited.Count > voters.Length - half
            || context.Quorums.IsPhase2Quorum(refusers);
        if (waited >= timeout)
        {
            awaited.ForEach(static peerState => peerState.IsLate = true);
        }
        else if (awaited.Exists(peerState => !peerState.IsLate || !enoughRefused || executed.Count > 0))
        {
            return false;
        }

        ReplicaId[] withoutRecord = executors.Length == 0 ? [] : [.. voters.Where(voter =>
            open.Reports.TryGetValue(voter, out var slotReport)
            && slotReport is { Bits: null, MayBeCopied: true }
            && !reported.Exists(one => one.Key == slotReport.Source))];
        if (executors.Length + withoutRecord.Length >= half)
        {
            (Diverged, IsDivergenceAssumed) = ((open.Slot, withoutRecord), true);
            return false;
        }

        var silent = unreported.FindAll(voter => !monitor.NeverReports(voter) && StateOf(voter).MayBeCopied);
        if (executors.Length + WithSnapshotRecipients(silent).Union(withoutRecord).Count() >= half
            && (executors.Length > 0 || !enoughRefused))
        {
            MayHaveDiverged = executors.Length > 0 || silent.Count < half;
            if (waited >= MaxSilentTimeouts * timeout
                && silent.Select(voter => WithSnapshotRecipients([voter]))
                    .FirstOrDefault(replicas => replicas.Length >= Math.Max(half, 2))
                    is { } sameState)
            {
                (Diverged, IsDivergenceAssumed) = ((open.Slot, sameState), true);
            }

            return false;
        }

        (enoughRefused ? executed : open.Commands).ForEach(command => Disputed.Add(command.Session, command.Sequence));
        return true;

        // A voter that got the slot from another voter's snapshot has the same outcome as that voter.
        ReplicaId[] WithSnapshotRecipients(IEnumerable<ReplicaId> sources) =>
            [.. sources.SelectMany(voter => open.Reports
                .Where(one => one.Value.MayBeCopied && one.Value.Source == voter && voters.Contains(one.Key))
                .Select(static one => one.Key).Append(voter))];
    }

    /// <summary>
    /// Whether the peer is the one that refused at the first difference in these slots; null if there is none.
    /// </summary>
    private bool? RefusedFirst(Dictionary<long, byte[]> theirs, long after, long last)
    {
        var own = History.Between(after, last).ToDictionary(static one => one.Slot, static one => one.Bits);
        foreach (var slot in own.Keys.Union(theirs.Keys.Where(slot => slot > after && slot <= last)).Order())
        {
            var bits = theirs.GetValueOrDefault(slot, []);
            if (SlotRefusals.FirstDifference(own.GetValueOrDefault(slot, []), bits) is { } index)
            {
                return SlotRefusals.Has(bits, index);
            }
        }

        return null;
    }

    private PeerState StateOf(ReplicaId peer) => _peers.GetValueOrDefault(peer) ?? (_peers[peer] = NewPeerState());

    private PeerState NewPeerState() => new() { ComparedTo = Math.Min(History.Since, FirstUndecided - 1) };

    /// <param name="Index">The command's index in the decided batch.</param>
    private readonly record struct Refused(ulong Session, long Sequence, int Index);

    /// <param name="Bits">
    /// What a voter refused in the slot; null if it does not know, because it has the slot from a snapshot.
    /// </param>
    /// <param name="MayBeCopied">As <see cref="PeerState.MayBeCopied"/>.</param>
    /// <param name="Source">Without bits: as <see cref="RefusalReport.Source"/>.</param>
    private readonly record struct SlotReport(byte[]? Bits, bool MayBeCopied, ReplicaId? Source = null)
    {
        public bool Executed(Refused command) => !SlotRefusals.Has(Bits!, command.Index);
    }

    private sealed record OpenSlot(long Slot, List<Refused> Commands, TimeSpan At)
    {
        public Dictionary<ReplicaId, SlotReport> Reports { get; } = [];
    }

    /// <summary>
    /// What is known about a voter, for as long as its <see cref="RefusalHistory.Id"/> stays the same.
    /// </summary>
    private sealed class PeerState
    {
        public ulong? HistoryId { get; set; }

        /// <summary>The last slot that the voter's reports have covered.</summary>
        public long ComparedTo { get; set; }

        /// <summary>The last slot of the last query.</summary>
        public long AskedTo { get; set; }

        /// <summary>Null if no query is outstanding.</summary>
        public TimeSpan? AskedAt { get; set; }

        /// <summary>Whether the voter has missed a timeout, so that its report is awaited only if required.</summary>
        public bool IsLate { get; set; }

        public bool IsDiverged { get; set; }

        /// <summary>Null while no difference is known.</summary>
        public bool? RefusedFirst { get; set; }

        /// <summary>Whether this replica may copy the voter's state.</summary>
        public bool MayBeCopied => !IsDiverged && RefusedFirst != true;
    }
}
