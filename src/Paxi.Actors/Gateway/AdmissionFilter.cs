using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Keeps commands out of the log that the cluster cannot execute or store. It admits or refuses individual commands at
/// the gateway, or holds them briefly until it can decide. A replica has one: <see cref="StoreAdmission"/> with the
/// key-value store, otherwise <see cref="CommandAdmission"/>. If there is a quota, <see cref="QuotaAdmission"/> runs
/// first.
/// </summary>
/// <param name="pass">Receives the admitted commands.</param>
/// <param name="answer">Receives the refusals of a block (the commands of one request).</param>
/// <param name="time">The gateway's clock.</param>
internal abstract class AdmissionFilter(
    Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer, ITimeProvider time)
{
    /// <summary>Shorter than a client's retry interval, because a retry would make a refusal uncertain.</summary>
    protected static readonly TimeSpan HoldTimeout = TimeSpan.FromMilliseconds(300);

    private readonly BoundedQueue<IncomingBatch> _waiting = new(maxBytes: 16 << 20, maxAge: HoldTimeout);

    protected enum Route
    {
        Pass,

        /// <summary>Passes the command to this replica's reader, as <see cref="ReadMode.Any"/>.</summary>
        ReadHere,

        /// <summary>Passes the command to the callback <see cref="AdmissionFilter.Scan"/>.</summary>
        Scan,
        Wait,
        Refuse,
    }

    /// <summary>The entries that it adds to the gateway's status.</summary>
    public virtual IEnumerable<KeyValuePair<string, string>> Status => [];

    /// <summary>
    /// Receives a command that the gateway answers itself: its block, its sequence number and its body.
    /// </summary>
    public Action<IncomingBatch, long, ReadOnlyMemory<byte>>? Scan { get; init; }

    protected ITimeProvider Time => time;

    protected bool HasRoom => !_waiting.IsFull;

    protected bool HasWaiting => _waiting.Count > 0;

    /// <summary>Filters a well-formed block from a client.</summary>
    public abstract void Take(IncomingBatch batch);

    public abstract void Take(IAdmissionMessage message);

    /// <summary>Answers a well-formed block if it is for the other kind of state machine.</summary>
    /// <returns>False if the block must take the usual path.</returns>
    public virtual bool TryAnswerForeign(IncomingBatch batch, MachineKind machine) => false;

    /// <summary>Handles a reply to a command that the gateway proposed itself.</summary>
    public virtual void Take(IClientReply reply)
    {
    }

    /// <summary>Inspects blocks that another gateway has admitted.</summary>
    public virtual void Meet(Batch batch)
    {
    }

    public virtual void Start()
    {
    }

    public virtual void Follow(ReplicaId? leader)
    {
    }

    /// <summary>Called periodically with this replica's quota in bytes, if it has one.</summary>
    public virtual void FollowQuota(long bytes)
    {
    }

    /// <summary>Called when the gateway stops.</summary>
    public virtual void Interrupt()
    {
    }

    protected void Pass(IncomingBatch batch) => pass(batch);

    /// <summary>
    /// Holds a block for <see cref="HoldTimeout"/>. The caller checks <see cref="HasRoom"/> first, and sets a timer.
    /// </summary>
    protected void Hold(IncomingBatch batch) => _waiting.Add(batch, batch.Payload.Length, now: time.MonotonicClock);

    /// <summary>Removes and returns the oldest waiting block if its deadline is at or before the given time.</summary>
    protected IncomingBatch? TakeWaiting(TimeSpan until) => _waiting.HasExpired(until) ? _waiting.Take() : null;

    /// <summary>Routes each command of a block. Commands with the same route stay together in one block.</summary>
    /// <param name="classify">Called for each body, in order.</param>
    /// <param name="next">Receives the commands that pass; null for the gateway.</param>
    /// <returns>Whether any commands were held.</returns>
    protected bool Sort(
        IncomingBatch batch, Func<ReadOnlyMemory<byte>, Verdict> classify, Action<IncomingBatch>? next = null)
    {
        List<(long, ReadOnlyMemory<byte>)>? passed = null, local = null, waiting = null;
        ResultBlocks? refusals = null;
        var reader = new BatchReader(batch);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            var (route, bytes, status) = classify(reader.Body);
            if (route == Route.Refuse)
            {
                (refusals ??= new ResultBlocks(1)).Begin(reader.Session);
                refusals.Add(reader.Sequence, status, bytes.Span);
            }
            else if (route == Route.Scan)
            {
                Scan!(batch, reader.Sequence, bytes);
            }
            else
            {
                var part = route switch
                {
                    Route.Pass => passed ??= new(batch.Count),
                    Route.ReadHere => local ??= [],
                    _ => waiting ??= [],
                };
                part.Add((reader.Sequence, bytes));
            }
        }

        foreach (var block in refusals?.ToBlocks() ?? [])
        {
            answer(batch, block);
        }

        if (passed is not null)
        {
            (next ?? pass)(BlockOf(batch, in reader, passed, batch.Mode));
        }

        if (local is not null)
        {
            pass(BlockOf(batch, in reader, local, ReadMode.Any));
        }

        if (waiting is not null)
        {
            Hold(BlockOf(batch, in reader, waiting, batch.Mode));
        }

        return waiting is not null;
    }

    private static IncomingBatch BlockOf(
        IncomingBatch batch, in BatchReader block, List<(long, ReadOnlyMemory<byte>)> commands, ReadMode mode) =>
        new(BatchWriter.Block(block.Session, block.Lowest, commands), batch.Session, batch.Request, mode, batch.Origin,
            batch.Hops);

    /// <summary>The decision about one command.</summary>
    /// <param name="Bytes">The body to use from now on, or the reason for a refusal.</param>
    /// <param name="Status">The status of a refusal.</param>
    protected readonly record struct Verdict(
        Route Route, ReadOnlyMemory<byte> Bytes, CommandStatus Status = CommandStatus.Refused);
}
