using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Keeps commands out of the log that the cluster cannot execute or store. It admits or refuses individual commands at
/// the gateway. A replica has one: <see cref="StoreAdmission"/> with the key-value store, otherwise
/// <see cref="CommandAdmission"/>. If there is a quota, <see cref="QuotaAdmission"/> runs first.
/// </summary>
/// <param name="pass">Receives the admitted commands.</param>
/// <param name="answer">Receives the refusals of a block (the commands of one request).</param>
/// <param name="time">The gateway's clock.</param>
internal abstract class AdmissionFilter(
    Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer, ITimeProvider time)
{
    protected enum Route
    {
        Pass,

        /// <summary>Passes the command to <see cref="AdmissionFilter.AnswerHere"/>.</summary>
        AnswerHere,
        Refuse,
    }

    /// <summary>The entries that it adds to the gateway's status.</summary>
    public virtual IEnumerable<KeyValuePair<string, string>> Status => [];

    protected ITimeProvider Time => time;

    /// <summary>Filters a well-formed block from a client.</summary>
    public abstract void Admit(IncomingBatch batch);

    public virtual void Receive(IAdmissionMessage message)
    {
    }

    /// <summary>Answers a well-formed block if it is for the other kind of state machine.</summary>
    /// <returns>False if the block must take the usual path.</returns>
    public virtual bool TryAnswerForOtherMachine(IncomingBatch batch, MachineKind machine) => false;

    /// <summary>Handles a reply to a command that the gateway proposed itself.</summary>
    public virtual void OnOwnReply(IClientReply reply)
    {
    }

    /// <summary>Checks that the state machine can execute the blocks that another gateway has admitted.</summary>
    /// <exception cref="OutdatedMachineException">A command needs a newer version than this replica has.</exception>
    public virtual void ThrowIfOutdated(Batch batch)
    {
    }

    public virtual void Start()
    {
    }

    public virtual void OnLeaderChanged(ReplicaId? leader)
    {
    }

    /// <summary>Called periodically with this replica's quota in bytes, if it has one.</summary>
    public virtual void FollowQuota(long bytes)
    {
    }

    protected void Pass(IncomingBatch batch) => pass(batch);

    /// <summary>Receives a command that the gateway answers itself, without the protocol.</summary>
    protected virtual void AnswerHere(IncomingBatch batch, long sequence, ReadOnlyMemory<byte> command)
    {
    }

    /// <summary>Routes each command of a block. The commands that pass stay together in one block.</summary>
    /// <param name="classify">Called for each body, in order.</param>
    /// <param name="next">Receives the commands that pass; null for the gateway.</param>
    protected void Sort(
        IncomingBatch batch, Func<ReadOnlyMemory<byte>, Verdict> classify, Action<IncomingBatch>? next = null)
    {
        List<(long, ReadOnlyMemory<byte>)>? passed = null;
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
            else if (route == Route.AnswerHere)
            {
                AnswerHere(batch, reader.Sequence, bytes);
            }
            else
            {
                (passed ??= new(batch.Count)).Add((reader.Sequence, bytes));
            }
        }

        foreach (var block in refusals?.ToBlocks() ?? [])
        {
            answer(batch, block);
        }

        if (passed is not null)
        {
            var block = BatchWriter.Block(reader.Session, reader.Lowest, passed);
            var part = new IncomingBatch(block, batch.Session, batch.Request, batch.Mode, batch.Origin, batch.Hops);
            (next ?? pass)(part);
        }
    }

    /// <summary>The decision about one command.</summary>
    /// <param name="Bytes">The body to use from now on, or the reason for a refusal.</param>
    /// <param name="Status">The status of a refusal.</param>
    protected readonly record struct Verdict(
        Route Route, ReadOnlyMemory<byte> Bytes, CommandStatus Status = CommandStatus.Refused);
}
