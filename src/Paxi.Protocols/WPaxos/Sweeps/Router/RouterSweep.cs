using System.Buffers.Binary;
using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The router's part in sweeps, the garbage collection of dead keys (SweepMessages.cs). It stops requests for keys that
/// are about to be erased, and late duplicates of commands whose key is erased and can no longer deduplicate them. It
/// also tells clients to replace their sessions before <see cref="ErasedSessions"/> evicts those.
/// </summary>
internal sealed class RouterSweep(ReplicaContext context, OwnerPool owners, int maxSessions)
{
    /// <summary>
    /// No command has this number. A client that gets it as expired finishes its commands, and opens a new session.
    /// </summary>
    private const long NoCommand = 0;

    private readonly FrozenKeys _frozen = new(context);

    /// <summary>Clients must replace sessions below this ID. It does not change within an epoch.</summary>
    private ulong? _renewalMark;

    /// <summary>
    /// The sessions of erased keys. A new replica has null, and proposes nothing, until it fetches them.
    /// </summary>
    private ErasedSessions? _sessions = SweepJournal.ReadSessions(context.Store, context.Epoch);

    public void Receive(ISweepMessage message)
    {
        switch (message)
        {
            case Freeze freeze:
                _frozen.Apply(freeze);
                context.Role(WPaxosRoles.Acceptor).Tell(freeze, ActorRefs.NoSender);
                break;
            case ErasedSessionsKnown known:
                _sessions = known.Sessions;
                break;
            case TrimSessions trim:
                owners.Tell(trim.Object, trim);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the router");
        }
    }

    /// <summary>A request for a frozen key is dropped. Its client retries, at once if the epoch ends.</summary>
    public bool IsFrozen(OwnedPart part) => part.Transaction?.Any(_frozen.Contains) ?? _frozen.Contains(part.Object);

    /// <summary>
    /// Answers the writes that may have been executed in a key that is erased. A new replica refuses the whole batch,
    /// until it has fetched the sessions of those keys.
    /// </summary>
    /// <returns>The other commands; null if there are none.</returns>
    public Propose? AnswerLateWrites(Propose propose)
    {
        if (_sessions is not { } sessions)
        {
            TellGateway(new ProposalRefused(propose.Batch, RefusalReason.Overloaded, Leader: null));
            return null;
        }

        // A session for reads outside the log is never replaced.
        _renewalMark ??= sessions.RenewalMark(maxSessions);
        var mark = propose.Mode == ReadMode.Log ? _renewalMark.Value : 0;
        for (var reader = new BatchReader(propose.Batch); sessions.Count > 0 && reader.NextBlock();)
        {
            if (reader.Session < mark || !(reader.Lowest > sessions.HighestOf(reader.Session)))
            {
                var blocks = WithoutLateWrites(propose, sessions, mark);
                return blocks.Count == 0 ? null : propose with { Batch = BatchWriter.Join(blocks) };
            }
        }

        return propose;
    }

    private List<Batch> WithoutLateWrites(Propose propose, ErasedSessions sessions, ulong renewalMark)
    {
        var (blocks, answers, lowestAcceptedId) = (new List<Batch>(), default(ResultBlocks), new byte[sizeof(ulong)]);
        BinaryPrimitives.WriteUInt64LittleEndian(lowestAcceptedId, Math.Max(sessions.Floor, renewalMark));
        for (var reader = new BatchReader(propose.Batch); reader.NextBlock();)
        {
            var (highest, commands) = (sessions.HighestOf(reader.Session), new List<(long, ReadOnlyMemory<byte>)>());
            var needsRenewal = reader.Session < renewalMark;
            while (reader.NextCommand())
            {
                // A client must learn that its ID is too low when it opens the session, and not at its first write.
                if (reader.Body.IsEmpty && (needsRenewal || highest is null))
                {
                    Answer(reader.Session, reader.Sequence, CommandStatus.SessionExpired);
                }
                else if (reader.Body.IsEmpty || reader.Sequence > highest || IsRead(reader.Body.Span))
                {
                    commands.Add((reader.Sequence, reader.Body));
                }
                else
                {
                    var status = highest is null ? CommandStatus.SessionExpired : CommandStatus.AlreadyAnswered;
                    Answer(reader.Session, reader.Sequence, status);
                    if (status == CommandStatus.SessionExpired && !propose.MayBeCopy)
                    {
                        Answer(reader.Session, reader.Sequence, CommandStatus.NotRepeated);
                    }
                }
            }

            if (needsRenewal && commands.Count > 0)
            {
                Answer(reader.Session, NoCommand, CommandStatus.SessionExpired);
            }

            if (commands.Count > 0)
            {
                blocks.Add(BatchWriter.Block(reader.Session, reader.Lowest, commands));
            }
        }

        if (answers is not null)
        {
            TellGateway(new Executed(0, Ballot.Zero, 0, answers.ToBlocks()));
        }

        return blocks;

        void Answer(ulong session, long sequence, CommandStatus status)
        {
            answers ??= new ResultBlocks(1);
            answers.Begin(session);
            answers.Add(sequence, status, status == CommandStatus.SessionExpired ? lowestAcceptedId : []);
        }
    }

    private bool IsRead(ReadOnlySpan<byte> command)
    {
        try
        {
            return context.OwnStateMachine.IsReadOnly(command);
        }
        catch (InvalidCommandException)
        {
            return false;
        }
    }

    private void TellGateway(object message) => context.Role(KernelRoles.Gateway).Tell(message, ActorRefs.NoSender);
}
