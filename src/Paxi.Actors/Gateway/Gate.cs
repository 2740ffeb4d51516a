using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The part of the gateway that looks at single commands: it lets them in, refuses them, or has them wait a moment until it
/// knows which. A replica has one: <see cref="StoreGates.StoreGate"/> with the key-value store, else
/// <see cref="OwnMachines.CommandGate"/>. Where there is a quota, <see cref="Quotas.QuotaGate"/> comes before it.
/// </summary>
/// <param name="pass">Takes what is let in.</param>
/// <param name="answer">Takes the refusals of a block.</param>
/// <param name="time">The gateway's.</param>
internal abstract class Gate(Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer, ITimeProvider time)
{
    /// <summary>Less than a client waits before it sends a second copy, which would make a refusal uncertain.</summary>
    protected static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(300);

    private readonly BoundedQueue<IncomingBatch> _waiting = new(maxBytes: 16 << 20, maxAge: Patience);

    protected enum Way
    {
        Pass,

        /// <summary>To this replica's reader, as <see cref="ReadMode.Any"/>.</summary>
        ReadHere,

        /// <summary>To <see cref="Scan"/>.</summary>
        Scan,
        Wait,
        Refuse,
    }

    /// <summary>What it adds to the status of the gateway.</summary>
    public virtual IEnumerable<KeyValuePair<string, string>> Status => [];

    /// <summary>Takes a command that the gateway answers itself: its block, its sequence number and its body.</summary>
    public Action<IncomingBatch, long, ReadOnlyMemory<byte>>? Scan { get; init; }

    protected ITimeProvider Time => time;

    protected bool HasRoom => !_waiting.IsFull;

    protected bool HasWaiting => _waiting.Count > 0;

    /// <summary>A well-formed block of a client.</summary>
    public abstract void Take(IncomingBatch batch);

    public abstract void Take(IGateMessage message);

    /// <summary>An answer to what it has proposed itself.</summary>
    public virtual void Take(IClientReply reply)
    {
    }

    /// <summary>Blocks that another gateway has let in.</summary>
    public virtual void Meet(Batch batch)
    {
    }

    public virtual void Start()
    {
    }

    public virtual void Follow(ReplicaId? leader)
    {
    }

    /// <summary>This replica's quota in bytes; called periodically where it has one.</summary>
    public virtual void FollowQuota(long bytes)
    {
    }

    /// <summary>The gateway stops.</summary>
    public virtual void Interrupt()
    {
    }

    protected void Pass(IncomingBatch batch) => pass(batch);

    /// <summary>For <see cref="Patience"/>; the caller has asked <see cref="HasRoom"/>, and sets a timer.</summary>
    protected void Hold(IncomingBatch batch) => _waiting.Add(batch, batch.Payload.Length, now: time.MonotonicClock);

    /// <summary>The block that has waited longest, if it was to wait no longer than until then.</summary>
    protected IncomingBatch? TakeWaiting(TimeSpan until) => _waiting.HasExpired(until) ? _waiting.Take() : null;

    /// <summary>Sends each command of a block its way; those that go the same one stay a block.</summary>
    /// <param name="judge">Is asked about each body, in their order.</param>
    /// <param name="next">Takes those that pass; null for the gateway.</param>
    /// <returns>Whether some wait now.</returns>
    protected bool Sort(IncomingBatch batch, Func<ReadOnlyMemory<byte>, Verdict> judge, Action<IncomingBatch>? next = null)
    {
        List<(long, ReadOnlyMemory<byte>)>? passed = null, local = null, waiting = null;
        ResultBlocks? refusals = null;
        var reader = new BatchReader(batch);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            var (way, bytes, status) = judge(reader.Body);
            if (way == Way.Refuse)
            {
                (refusals ??= new ResultBlocks(1)).Begin(reader.Session);
                refusals.Add(reader.Sequence, status, bytes.Span);
            }
            else if (way == Way.Scan)
            {
                Scan!(batch, reader.Sequence, bytes);
            }
            else
            {
                var part = way == Way.Pass ? passed ??= new(batch.Count) : way == Way.ReadHere ? local ??= [] : waiting ??= [];
                part.Add((reader.Sequence, bytes));
            }
        }

        foreach (var block in refusals?.ToBlocks() ?? [])
        {
            answer(batch, block);
        }

        if (passed is not null)
        {
            (next ?? pass)(Part(batch, in reader, passed, batch.Mode));
        }

        if (local is not null)
        {
            pass(Part(batch, in reader, local, ReadMode.Any));
        }

        if (waiting is not null)
        {
            Hold(Part(batch, in reader, waiting, batch.Mode));
        }

        return waiting is not null;
    }

    private static IncomingBatch Part(
        IncomingBatch batch, in BatchReader block, List<(long, ReadOnlyMemory<byte>)> commands, ReadMode mode) =>
        new(BatchWriter.Block(block.Session, block.Lowest, commands), batch.Session, batch.Request, mode, batch.Origin, batch.Hops);

    /// <summary>What becomes of one command.</summary>
    /// <param name="Bytes">Its body from here on, or the reason of a refusal.</param>
    /// <param name="Status">Of a refusal.</param>
    protected readonly record struct Verdict(Way Way, ReadOnlyMemory<byte> Bytes, CommandStatus Status = CommandStatus.Refused);
}
