using Akka.Actor;
using Paxi.Actors.Backups;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Asks a replica for the names of all keys that it holds or has voted to write, so that a backup can read each one.
/// The query passes from role to role, starting at <see cref="IProtocol.KeysRole"/>, and returns to the sender. Only
/// the role that currently has it may access it.
/// <para>
/// A decided command has the votes of a phase-2 quorum, and a vote is deleted only when the state covers it. So the
/// answers of a phase-1 quorum together name every key that had a value when the first replica was asked, and has not
/// been deleted since.
/// </para>
/// <para>
/// An answer is one page, with the keys from <see cref="From"/> up to <see cref="Next"/>. The guarantee holds for each
/// key separately, so a replica's pages may be from different points in time.
/// </para>
/// <para>
/// A scan sends the same query with a <see cref="Range"/>. A role may then leave out the keys outside of it, and give
/// the states of keys too. The keys that are added before a call of <see cref="Needs"/> belong to that call's log.
/// </para>
/// </summary>
/// <param name="wantsKeys">False to query only the quorums.</param>
internal sealed class KeysQuery(bool wantsKeys) : INoSerializationVerificationNeeded
{
    private const string RevisionsRefusal = "its store has begun revisions meanwhile";

    /// <summary>The memory that a key takes in addition to its bytes.</summary>
    private const int KeyOverhead = 40;

    /// <summary>The number of keys that are sampled to choose the end of an overfull page.</summary>
    private const int Samples = 64;

    private readonly Queue<IActorRef> _remainingRoles = new();
    private readonly List<QuorumSystem> _quorums = [];
    private readonly List<ObjectKey> _commandKeys = [];
    private long _bytes;

    /// <summary>The lowest key of this page; by default the lowest possible key.</summary>
    public ObjectKey From { get; init; }

    /// <summary>The memory limit for <see cref="Keys"/>, in bytes; unlimited by default. One key always fits.</summary>
    public long MaxBytes { get; init; } = long.MaxValue;

    /// <summary>Where the next page begins; null when this is the last.</summary>
    public ObjectKey? Next { get; private set; }

    /// <summary>
    /// The keys, unordered. The list may include duplicates, absent keys, and names that are not keys.
    /// </summary>
    public List<ObjectKey> Keys { get; } = [];

    /// <summary>The epoch in which the replica answered.</summary>
    public Epoch? Epoch { get; set; }

    /// <summary>One line that explains why the keys are incomplete; null if they are complete.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The keys that a scan asks for; null for a backup.</summary>
    public KeyRange? Range => Report?.Scan.Range;

    /// <summary>Whether the keys of writes that this replica has voted for, and not executed, must be added.</summary>
    public bool WantsVotes =>
        (wantsKeys && Report is not { IsLocal: true }) || BackupRequest?.Step == BackupStep.Mark;

    /// <summary>Whether the query is a step of a backup of whole transactions. A protocol may ignore that.</summary>
    public bool IsBackupStep => BackupRequest is not null;

    /// <summary>Set by a replica that lacks even the names of some keys, so that it cannot scan them alone.</summary>
    public bool NeedsPeers { get; set; }

    /// <summary>
    /// Set by a protocol whose own commands (<see cref="Batch.OwnSession"/>) change objects: finds a command's object.
    /// </summary>
    public Func<ReadOnlyMemory<byte>, ObjectKey>? ObjectOfOwnCommand { get; set; }

    /// <summary>Takes the keys of a scan instead of <see cref="Keys"/>.</summary>
    internal RangeReport? Report { get; init; }

    internal BackupRequest? BackupRequest { get; init; }

    /// <summary>Null if the query was refused, or the protocol has ignored the request.</summary>
    internal BackupAnswer? BackupAnswer { get; set; }

    /// <summary>The quorums of each log that the query has passed.</summary>
    internal IReadOnlyList<QuorumSystem> Logs => _quorums;

    /// <summary>The last slot whose keys the learner has added. The log keeper adds the later ones.</summary>
    internal long Executed { get; set; }

    private KeyValueStore CommandParser => field ??= new();

    /// <summary>Whether the answers of these replicas name all keys together.</summary>
    public bool AreEnough(IReadOnlyCollection<ReplicaId> answered) =>
        _quorums.Count > 0 && _quorums.All(quorums => IsPhase1Quorum(quorums, answered));

    internal static bool IsPhase1Quorum(QuorumSystem quorums, IEnumerable<ReplicaId> replicas) =>
        quorums.IsPhase1Quorum(replicas.Select(quorums.IndexOf).Where(static index => index >= 0)
            .Aggregate(VoteSet.Empty, static (votes, index) => votes.With(index)));

    /// <summary>Records that a phase-1 quorum of this quorum system must answer.</summary>
    public void Needs(QuorumSystem quorums)
    {
        Report?.EndLog();
        _quorums.Add(quorums);
    }

    public void Refuse(string reason) => Refusal ??= reason;

    /// <summary>Adds the keys that belong to this page. A scan then ignores their states in this log.</summary>
    public void Add(IEnumerable<ObjectKey> keys)
    {
        foreach (var key in wantsKeys ? keys : [])
        {
            if (Report is not null)
            {
                Report.AddName(key, _quorums.Count);
            }
            else if (IsOfPage(key))
            {
                Keys.Add(key);
                if ((_bytes += key.Length + KeyOverhead) > MaxBytes)
                {
                    ShrinkPage();
                }
            }
        }
    }

    /// <summary>Whether the key is at or after <see cref="From"/>, and before <see cref="Next"/>.</summary>
    public bool IsOfPage(ObjectKey key) => Report?.Covers(key) ?? (key >= From && (Next is not { } next || key < next));

    /// <summary>For a scan: adds the next key of a log, in the order of the scan from its start.</summary>
    /// <param name="machine">Has the key's current state in this log; null to name the key only.</param>
    /// <returns>False if the page ends before this key.</returns>
    /// <exception cref="InvalidOperationException">The query has no <see cref="Range"/>.</exception>
    public bool TryAdd(ObjectKey key, IStateMachine? machine) =>
        (Report ?? throw new InvalidOperationException("only a scan takes the states of keys"))
        .TryAdd(key, _quorums.Count, machine is null ? null : IWrappedMachine.StoreWithin(machine));

    /// <summary>Adds the keys of the client commands in the batch.</summary>
    public void Add(Batch batch)
    {
        for (var reader = new BatchReader(batch); WantsVotes && reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                if (reader.Session != Batch.OwnSession && !reader.Body.IsEmpty)
                {
                    AddCommand(reader.Body.Span);
                }
                else if (!reader.Body.IsEmpty && Report is not null && ObjectOfOwnCommand is { } objectOf)
                {
                    Add([objectOf(reader.Body)]);
                }
            }
        }
    }

    /// <summary>Queues a role to receive the query after those that are already queued.</summary>
    public void AlsoAsk(IActorRef role) => _remainingRoles.Enqueue(role);

    /// <summary>Sends the query to the next role, or back to the original sender.</summary>
    /// <param name="asker">The sender with which the query arrived.</param>
    public void PassOn(IActorRef asker) =>
        (Refusal is null && _remainingRoles.TryDequeue(out var role) ? role : asker).Tell(this, asker);

    /// <summary>Adds the keys of a key-value store. With any other state machine, the query is refused.</summary>
    public void Add(IStateMachine machine)
    {
        var store = IWrappedMachine.StoreWithin(machine);
        if (store is not { Notification.Revision: 0 })
        {
            Refuse(store is null ? "its state machine is not the key-value store" : RevisionsRefusal);
        }
        else if (Report is not null)
        {
            using var keys = store.Keys(Report.Scan).GetEnumerator();
            while (keys.MoveNext() && TryAdd(keys.Current, store))
            {
            }
        }
        else
        {
            Add(store.Keys());
        }
    }

    /// <summary>
    /// Leaves about half of the keys to later pages. It samples instead of sorting, because it blocks a role.
    /// </summary>
    private void ShrinkPage()
    {
        while (Keys.Count > 1 && _bytes > MaxBytes - (MaxBytes / 4))
        {
            ObjectKey[] samples =
            [
                .. Enumerable.Range(0, Samples).Select(n => Keys[(int)((long)n * Keys.Count / Samples)]).Distinct()
                    .Order(),
            ];
            if (samples is [var only])
            {
                Keys.RemoveAll(key => key == only);
                Keys.Add(only);
            }
            else
            {
                Next = samples[samples.Length / 2];
                Keys.RemoveAll(key => !IsOfPage(key));
            }

            _bytes = Keys.Sum(static key => (long)key.Length + KeyOverhead);
        }
    }

    private void AddCommand(ReadOnlySpan<byte> command)
    {
        if (StoreBodies.CodeOf(command) == StoreCode.MarkedBegin)
        {
            Refuse(RevisionsRefusal);
            return;
        }

        try
        {
            _commandKeys.Clear();
            CommandParser.ListObjects(command, _commandKeys);
            Add(_commandKeys);
        }
        catch (InvalidCommandException)
        {
            // An invalid command writes no key.
        }
    }
}
