using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// The slots in which this replica refused a command, until it knows what the voters did with it. The verdict on each, in order:
/// <list type="bullet">
/// <item>Half of the voters or more executed the command: this replica is <see cref="Astray"/>. So in a tie the command wins.</item>
/// <item>So many cannot have: the refusal stands. A majority is enough for that, so it takes no more voters than a decision
/// does. The others are waited for a little, since the client must not hear "failed" if one executed it.</item>
/// <item>One executed it, and those that are silent would make it half: <see cref="IsSplit"/> until they speak. So too where
/// the silent ones are half only with those that have the slot from their snapshots: the log goes on, and one of these can lead.</item>
/// <item>One that stays silent is half together with those: whatever it did, their state is right, and is taken
/// (<see cref="IsPrecaution"/>).</item>
/// <item>One executed it, and those that no longer know the slot would make it half: their state tips the scale, and is taken.</item>
/// </list>
/// What follows a difference may be its consequence, so between two replicas only the first counts: one that refused what was
/// executed here is no reason to give up this state, whatever it executes later. Hence two never give way to each other.
/// </summary>
/// <param name="begin">The slot of the snapshot that the state was read from.</param>
/// <param name="source">Who sent that; null when it came from the own journal.</param>
internal sealed class Doubts(MachineWatch watch, long begin, ReplicaId? source = null)
{
    /// <summary>Refused commands that may wait for their verdict.</summary>
    public const int MostCommands = 1 << 18;

    /// <summary>A silent voter is waited for so many times the patience before a whole state is fetched for want of its word.</summary>
    private const int PatiencesBeforePrecaution = 8;

    private readonly Queue<Doubt> _open = new();

    /// <summary>The end of <see cref="_open"/>, from the first that no majority has refused.</summary>
    private readonly Queue<Doubt> _unsure = new();
    private readonly Dictionary<ReplicaId, Witness> _witnesses = [];
    private int _commands;

    public RefusalBook Book { get; } = new(watch.Start ^ unchecked((ulong)begin * 0x9E37_79B9_7F4A_7C15), begin, source);

    public Disputes Disputes { get; } = new();

    /// <summary>The first slot without a verdict, or the one that went astray; no refusal from there on may be told.</summary>
    public long First => Astray?.Slot ?? (_open.TryPeek(out var doubt) ? doubt.Slot : long.MaxValue);

    /// <summary>The first slot in which the state may be wrong; nothing computed from there on may leave.</summary>
    public long FirstUnsure => Astray?.Slot ?? (_unsure.TryPeek(out var doubt) ? doubt.Slot : long.MaxValue);

    public bool IsSplit { get; private set; }

    /// <summary>With <see cref="Astray"/>: nobody knows whether those voters executed it.</summary>
    public bool IsPrecaution { get; private set; }

    /// <summary>The slot, and the voters that executed what was refused there; null while they are too few.</summary>
    public (long Slot, ReplicaId[] Executors)? Astray { get; private set; }

    /// <param name="refused">Commands of the entry, in its order.</param>
    public void Add(LogEntry entry, List<(ulong Session, long Sequence)> refused, TimeSpan now)
    {
        var (bits, commands, place) = (new byte[(entry.Batch.Count + 7) / 8], new List<Refused>(refused.Count), 0);
        for (var reader = new BatchReader(entry.Batch); reader.NextBlock();)
        {
            for (; reader.NextCommand(); place++)
            {
                if (commands.Count < refused.Count && refused[commands.Count] == (reader.Session, reader.Sequence))
                {
                    bits[place >> 3] |= (byte)(1 << (place & 7));
                    commands.Add(new Refused(reader.Session, reader.Sequence, place));
                }
            }
        }

        Book.Add(new SlotRefusals(entry.Slot, bits));
        if (Astray is null && _commands < MostCommands)
        {
            var doubt = new Doubt(entry.Slot, commands, now);
            _open.Enqueue(doubt);
            _unsure.Enqueue(doubt);
            _commands += commands.Count;
        }
        else if (Astray is null)
        {
            Disputes.AddAll(now);
        }
    }

    /// <summary>Asks the voters that have something to tell, and were not asked within the patience.</summary>
    public void Ask(ReplicaContext context, TimeSpan now, TimeSpan patience)
    {
        foreach (var peer in Astray is null ? context.Members : [])
        {
            if (peer != context.Self && !watch.IsMute(peer, context.Epoch) && WitnessOf(peer) is var witness
                && witness.Compared < Book.Last && !(now - witness.AskedAt < patience))
            {
                (witness.AskedAt, witness.Asked) = (now, Book.Last);
                watch.Role.Tell(new ToPeer(peer, new RefusalQuery(context.Self, context.LogName, witness.Compared, Book.Last)), null);
            }
        }
    }

    /// <param name="report">Of a voter.</param>
    public void Hear(RefusalReport report)
    {
        var witness = WitnessOf(report.From);
        if (witness.Book != report.Book && witness.Book is not null)
        {
            _witnesses[report.From] = witness = new Witness { Compared = Math.Min(Book.Since, First - 1) };
        }

        (witness.Book, witness.IsAstray) = (report.Book, report.IsAstray);
        var last = Math.Min(report.Last, Book.Last);
        if (report.After != witness.Compared || last <= witness.Compared)
        {
            return;
        }

        var theirs = report.Slots.ToDictionary(static one => one.Slot, static one => one.Bits);
        witness.RefusedFirst ??= RefusedFirst(theirs, Math.Max(report.Since, Book.Since), last);
        foreach (var doubt in _open.SkipWhile(doubt => doubt.Slot <= report.After).TakeWhile(doubt => doubt.Slot <= last))
        {
            if (doubt.Slot > report.Since)
            {
                doubt.Told[report.From] = new Testimony(theirs.GetValueOrDefault(doubt.Slot, []), witness.Counts);
            }
            else
            {
                doubt.Told.TryAdd(report.From, new Testimony(null, witness.Counts, report.Source));
            }
        }

        (witness.Compared, witness.AskedAt) = (last, null);
        witness.IsLate &= last < witness.Asked;
    }

    /// <summary>Gives the verdicts that can be given.</summary>
    /// <param name="patience">For so long a voter is waited for whose word is not needed; after that not again until it answers.</param>
    public void Judge(ReplicaContext context, TimeSpan now, TimeSpan patience)
    {
        IsSplit = false;
        while (_open.TryPeek(out var doubt) && Stands(doubt, context, now - doubt.At, patience))
        {
            _commands -= _open.Dequeue().Commands.Count;
        }

        if (Astray is not null)
        {
            _open.Clear();
            _unsure.Clear();
        }

        while (_unsure.TryPeek(out var doubt) && (doubt.Slot < First || MajorityRefused(doubt, context)))
        {
            _unsure.Dequeue();
        }
    }

    private static bool MajorityRefused(Doubt doubt, ReplicaContext context) =>
        2 * context.Members.Count(voter => voter == context.Self
            || (doubt.Told.TryGetValue(voter, out var told) && told.Bits is not null && !doubt.Commands.Exists(told.Executed)))
        > context.Members.Length;

    private bool Stands(Doubt doubt, ReplicaContext context, TimeSpan waited, TimeSpan patience)
    {
        var (voters, half) = (context.Members, (context.Members.Length + 1) / 2);
        var told = doubt.Told.Where(one => one.Value.Bits is not null && voters.Contains(one.Key)).ToList();
        var executed = doubt.Commands.FindAll(command => told.Exists(one => one.Value.Executed(command)));
        var executors = executed
            .Select(command => WithHeirs(from one in told where one.Value.Counts && one.Value.Executed(command) select one.Key))
            .MaxBy(static those => those.Length) ?? [];
        if (executors.Length >= half)
        {
            Astray = (doubt.Slot, [.. executors.Order()]);
            return false;
        }

        var untold = voters.Where(voter => voter != context.Self && !doubt.Told.ContainsKey(voter)).ToList();
        var awaited = untold.Where(voter => !watch.IsMute(voter, context.Epoch)).Select(WitnessOf).ToList();

        // Of the commands that nobody is known to have executed. A quorum that is no majority keeps the log going, and so this.
        var refusers = told.Select(static one => one.Key).Append(context.Self).Select(context.Quorums.IndexOf)
            .Where(static index => index >= 0).Aggregate(VoteSet.Empty, static (set, index) => set.With(index));
        var areEnough = refusers.Count + untold.Count - awaited.Count > voters.Length - half
            || context.Quorums.IsPhase2Quorum(refusers);
        if (waited >= patience)
        {
            awaited.ForEach(static witness => witness.IsLate = true);
        }
        else if (awaited.Exists(witness => !witness.IsLate || !areEnough || executed.Count > 0))
        {
            return false;
        }

        ReplicaId[] forgetful = executors.Length == 0 ? [] : [.. voters.Where(voter => doubt.Told.TryGetValue(voter, out var word)
            && word is { Bits: null, Counts: true } && !told.Exists(one => one.Key == word.Source))];
        if (executors.Length + forgetful.Length >= half)
        {
            (Astray, IsPrecaution) = ((doubt.Slot, forgetful), true);
            return false;
        }

        var silent = untold.FindAll(voter => !watch.IsMute(voter, context.Epoch) && WitnessOf(voter).Counts);
        if (executors.Length + WithHeirs(silent).Union(forgetful).Count() >= half && (executors.Length > 0 || !areEnough))
        {
            IsSplit = executors.Length > 0 || silent.Count < half;
            if (waited >= PatiencesBeforePrecaution * patience
                && silent.Select(voter => WithHeirs([voter])).FirstOrDefault(those => those.Length >= Math.Max(half, 2)) is { } alike)
            {
                (Astray, IsPrecaution) = ((doubt.Slot, alike), true);
            }

            return false;
        }

        (areEnough ? executed : doubt.Commands).ForEach(command => Disputes.Add(command.Session, command.Sequence));
        return true;

        // Who has the slot from the snapshot of another holds what that one made of it.
        ReplicaId[] WithHeirs(IEnumerable<ReplicaId> those) => [.. those.SelectMany(voter => doubt.Told
            .Where(one => one.Value.Counts && one.Value.Source == voter && voters.Contains(one.Key))
            .Select(static one => one.Key).Append(voter))];
    }

    /// <summary>Whether it was the peer that refused, at the first difference in these slots; null where there is none.</summary>
    private bool? RefusedFirst(Dictionary<long, byte[]> theirs, long after, long last)
    {
        var own = Book.Between(after, last).ToDictionary(static one => one.Slot, static one => one.Bits);
        foreach (var slot in own.Keys.Union(theirs.Keys.Where(slot => slot > after && slot <= last)).Order())
        {
            var bits = theirs.GetValueOrDefault(slot, []);
            if (SlotRefusals.FirstDifference(own.GetValueOrDefault(slot, []), bits) is { } place)
            {
                return SlotRefusals.Has(bits, place);
            }
        }

        return null;
    }

    private Witness WitnessOf(ReplicaId peer) =>
        _witnesses.GetValueOrDefault(peer) ?? (_witnesses[peer] = new Witness { Compared = Math.Min(Book.Since, First - 1) });

    /// <param name="Place">In the decided batch.</param>
    private readonly record struct Refused(ulong Session, long Sequence, int Place);

    /// <param name="Bits">What a voter refused in the slot; null when it does not know: it has the slot from a snapshot.</param>
    /// <param name="Counts">As <see cref="Witness.Counts"/>.</param>
    /// <param name="Source">Without bits: as <see cref="RefusalReport.Source"/>.</param>
    private readonly record struct Testimony(byte[]? Bits, bool Counts, ReplicaId? Source = null)
    {
        public bool Executed(Refused command) => !SlotRefusals.Has(Bits!, command.Place);
    }

    private sealed record Doubt(long Slot, List<Refused> Commands, TimeSpan At)
    {
        public Dictionary<ReplicaId, Testimony> Told { get; } = [];
    }

    /// <summary>A voter, as long as it has the same book.</summary>
    private sealed class Witness
    {
        public ulong? Book { get; set; }

        /// <summary>It has reported up to this slot.</summary>
        public long Compared { get; set; }

        /// <summary>The last slot of the last question.</summary>
        public long Asked { get; set; }

        /// <summary>Null when no question is under way.</summary>
        public TimeSpan? AskedAt { get; set; }

        public bool IsLate { get; set; }

        public bool IsAstray { get; set; }

        /// <summary>Null while no difference is known.</summary>
        public bool? RefusedFirst { get; set; }

        /// <summary>Whether it may be one of those whose state this replica takes.</summary>
        public bool Counts => !IsAstray && RefusedFirst != true;
    }
}
