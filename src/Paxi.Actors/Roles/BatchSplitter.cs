using System.Text;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Clients;

/// <summary>Takes the batches of the gateway apart by the objects that their commands are about, and answers those that need nobody. What belongs together the protocol says.</summary>
/// <param name="context">Of the role that was asked.</param>
/// <param name="machine">Tells the objects of a command.</param>
public abstract class BatchSplitter(ReplicaContext context, IObjectStateMachine machine)
{
    private readonly List<ObjectKey> _objects = [];

    /// <summary>Of the batch that is being split.</summary>
    protected ReadMode Mode { get; private set; }

    /// <summary>Puts each command to where it belongs, and hands over what came together of a block.</summary>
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
                if (Sort(reader.Sequence, reader.Body) is var (status, result))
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
            context.Role(KernelRoles.Gateway).Tell(new Executed(0, Ballot.Zero, 0, answers.ToBlocks()), ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Whether the command expires a key. A replica sends it, not a client, so it must not move the key.
    /// </summary>
    protected static bool IsExpiry(ReadOnlySpan<byte> body) =>
        StoreBodies.CodeOf(StoreBodies.Unwrapped(body)) == StoreCode.ExpireKey;

    /// <summary>Keeps a command for <see cref="GiveParts"/>; or says how it ends, when nobody else is needed for that.</summary>
    /// <param name="objects">What it reads or writes, ascending; none where it names no object. Good during the call.</param>
    protected abstract (CommandStatus Status, byte[] Result)? Place(long sequence, ReadOnlyMemory<byte> body, IReadOnlyList<ObjectKey> objects);

    /// <summary>A block is through: its commands go to those who serve them.</summary>
    /// <param name="lowest">Of the session's commands under way.</param>
    /// <param name="isWhole">The block is all of the batch, so that what has all of its commands need not be written anew.</param>
    protected abstract void GiveParts(ulong session, long lowest, Batch batch, bool isWhole);

    private (CommandStatus Status, byte[] Result)? Sort(long sequence, ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty && Mode == ReadMode.Log)
        {
            // It would open a session; whoever serves an object gets to know sessions by their first command.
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
