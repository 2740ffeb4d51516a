using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Asks a replica for the names of all keys that it holds or has voted to write; a backup then reads each. It goes from role to role,
/// beginning at <see cref="IProtocol.KeysRole"/>, and comes back to the asker. Only who has it may touch it.
/// <para>
/// What is decided has the votes of a phase-2 quorum, and a vote goes only when the state covers it. So the answers of a phase-1
/// quorum together name every key that had a value when the first was asked, and has not been deleted since.
/// </para>
/// <para>
/// An answer is a page: it has the keys from <see cref="From"/> up to <see cref="Next"/>. The above holds for each key by itself, so
/// the pages of a replica may be of different instants.
/// </para>
/// </summary>
/// <param name="wantsKeys">False to learn the quorums alone.</param>
public sealed class KeysQuery(bool wantsKeys) : INoSerializationVerificationNeeded
{
    private const string HasRevisions = "its store has begun revisions meanwhile";

    /// <summary>What a key takes in memory beside its bytes.</summary>
    private const int KeyOverhead = 40;

    /// <summary>Among so many keys the end of a page that is too full is chosen.</summary>
    private const int Samples = 64;

    private readonly Queue<IActorRef> _next = new();
    private readonly List<QuorumSystem> _quorums = [];
    private readonly KeyValueStore _reader = new();
    private readonly List<ObjectKey> _ofCommand = [];
    private long _bytes;

    /// <summary>The least key of this page; by default that of all.</summary>
    public ObjectKey From { get; init; }

    /// <summary>The most memory that <see cref="Keys"/> may take, in bytes; by default any. One key always fits.</summary>
    public long MaxBytes { get; init; } = long.MaxValue;

    /// <summary>Where the next page begins; null when this is the last.</summary>
    public ObjectKey? Next { get; private set; }

    /// <summary>In no order, some twice, and also some that are absent or no keys at all.</summary>
    public List<ObjectKey> Keys { get; } = [];

    /// <summary>In which the replica has answered.</summary>
    public Epoch? Epoch { get; set; }

    /// <summary>Why the keys are not all, in one line; null when they are.</summary>
    public string? Refusal { get; private set; }

    /// <summary>From the learner of a log to its keeper: up to which slot the keys are there.</summary>
    internal long Executed { get; set; }

    internal bool WantsKeys => wantsKeys;

    /// <summary>Whether the answers of these replicas name all keys together.</summary>
    public bool AreEnough(IReadOnlyCollection<ReplicaId> answered) => _quorums.Count > 0 && _quorums.All(quorums => quorums.IsPhase1Quorum(
        answered.Select(quorums.IndexOf).Where(static index => index >= 0).Aggregate(VoteSet.Empty, static (votes, index) => votes.With(index))));

    /// <summary>A phase-1 quorum of these must answer.</summary>
    public void Needs(QuorumSystem quorums) => _quorums.Add(quorums);

    public void Refuse(string reason) => Refusal ??= reason;

    /// <summary>Keeps those that belong to this page.</summary>
    public void Add(IEnumerable<ObjectKey> keys)
    {
        foreach (var key in wantsKeys ? keys : [])
        {
            if (IsOfPage(key))
            {
                Keys.Add(key);
                if ((_bytes += key.Length + KeyOverhead) > MaxBytes)
                {
                    Shorten();
                }
            }
        }
    }

    /// <summary>Whether it lies from <see cref="From"/> on, and before <see cref="Next"/>.</summary>
    public bool IsOfPage(ObjectKey key) => key >= From && (Next is not { } next || key < next);

    /// <summary>The keys of the clients' commands in it.</summary>
    public void Add(Batch batch)
    {
        for (var reader = new BatchReader(batch); wantsKeys && reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                if (reader.Session != Batch.OwnSession && !reader.Body.IsEmpty)
                {
                    AddCommand(reader.Body.Span);
                }
            }
        }
    }

    /// <summary>That role gets it after those that were named before.</summary>
    public void AlsoAsk(IActorRef role) => _next.Enqueue(role);

    /// <summary>To the next role, or back.</summary>
    /// <param name="asker">The sender with which it came.</param>
    public void PassOn(IActorRef asker) => (Refusal is null && _next.TryDequeue(out var role) ? role : asker).Tell(this, asker);

    internal void Add(IStateMachine machine)
    {
        if (machine is KeyValueStore { Notification.Revision: 0 } store)
        {
            Add(store.Keys());
        }
        else
        {
            Refuse(machine is KeyValueStore ? HasRevisions : "its state machine is not the key-value store");
        }
    }

    /// <summary>Leaves about half to later pages. It does not sort, since a role waits meanwhile.</summary>
    private void Shorten()
    {
        while (Keys.Count > 1 && _bytes > MaxBytes - (MaxBytes / 4))
        {
            ObjectKey[] samples = [.. Enumerable.Range(0, Samples).Select(n => Keys[(int)((long)n * Keys.Count / Samples)]).Distinct().Order()];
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
            Refuse(HasRevisions);
            return;
        }

        try
        {
            _ofCommand.Clear();
            _reader.ListObjects(command, _ofCommand);
            Add(_ofCommand);
        }
        catch (InvalidCommandException)
        {
            // It has no effect.
        }
    }
}
