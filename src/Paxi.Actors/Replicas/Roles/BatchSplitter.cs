using System.Text;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Splits the gateway's batches by the objects that their commands access, and answers the commands that need no other
/// role. The protocol decides which commands belong together.
/// </summary>
/// <param name="context">The context of the role that received the batch.</param>
/// <param name="machine">Lists the objects of a command.</param>
internal abstract class BatchSplitter(ReplicaContext context, IObjectStateMachine machine)
{
    private readonly List<ObjectKey> _objects = [];

    /// <summary>The read mode of the batch that is being split.</summary>
    protected ReadMode Mode { get; private set; }

    /// <summary>Assigns each command to a part, and delivers the parts after each session's block.</summary>
    public void Split(Batch batch, ReadMode mode = ReadMode.Log)
    {
        ArgumentNullException.ThrowIfNull(batch);
        Mode = mode;
        ResultBlocks? answers = null;
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            var (session, lowest, isWhole) = (reader.Session, reader.Lowest, reader.Count == batch.Count);
            while (reader.NextCommand())
            {
                if (Classify(reader.Sequence, reader.Body) is var (status, result))
                {
                    answers ??= new ResultBlocks(1);
                    answers.Begin(session);
                    answers.Add(reader.Sequence, status, result);
                }
            }

            GiveParts(session, lowest, batch, isWhole);
        }

        if (answers is not null)
        {
            context.Role(KernelRoles.Gateway)
                .Tell(new Executed(0, Ballot.Zero, 0, answers.ToBlocks()), ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Whether the command expires a key, a lock or old versions. A replica sends it, so it must not move the key.
    /// </summary>
    protected static bool IsExpiry(ReadOnlySpan<byte> body) =>
        StoreBodies.CodeOf(StoreBodies.Unwrapped(body)) is StoreCode.ExpireKey or StoreCode.TrimVersions
        || LockExpiry.IsOne(StoreBodies.Unwrapped(body));

    /// <summary>
    /// Whether the key is the record of a lock, or has a lease as far as this replica knows. A read must not move such
    /// a key, because its holder must be able to renew it while the reader's zone is down. The key that stores a lock's
    /// claims has no holder: an uncontended acquisition only reads it, so a read may move it to that zone.
    /// </summary>
    protected bool HasHolder(ObjectKey key) => context.StoreMonitor is { IsStore: true } monitor
        && (LockWrites.IsStateKey(key.Span) || monitor.DeadlinesOf(context).Contains(key));

    /// <summary>
    /// Keeps a command for <see cref="GiveParts"/>, or returns its outcome if no other role is needed.
    /// </summary>
    /// <param name="objects">
    /// The objects that the command accesses, in ascending order; may be empty. The list is valid only during the call.
    /// </param>
    protected abstract (CommandStatus Status, byte[] Result)? Place(
        long sequence, ReadOnlyMemory<byte> body, IReadOnlyList<ObjectKey> objects);

    /// <summary>Called at the end of a block, to send its commands to the roles that serve them.</summary>
    /// <param name="lowest">The session's lowest outstanding sequence number.</param>
    /// <param name="isWhole">
    /// Whether the block is the whole batch, so that a part with all its commands need not be encoded again.
    /// </param>
    protected abstract void GiveParts(ulong session, long lowest, Batch batch, bool isWhole);

    private (CommandStatus Status, byte[] Result)? Classify(long sequence, ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty && Mode == ReadMode.Log)
        {
            // An empty body would open a session, but an object learns of a session from its first command.
            return (CommandStatus.Done, []);
        }

        _objects.Clear();
        try
        {
            machine.ListObjects(body.Span, _objects);
        }
        catch (InvalidCommandException fault)
        {
            return (CommandStatus.Invalid, Encoding.UTF8.GetBytes(fault.Message));
        }

        return Place(sequence, body, _objects);
    }
}
