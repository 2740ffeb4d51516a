using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>
/// Tells a client that a replica has dropped some commands or their results. Unlike a refusal, it does not say whether
/// they took effect. It travels as a <see cref="ClientReplies"/> without results for a session that no client has.
/// <code>
/// notice := session u64, needsPause bool, sequence varint*
/// </code>
/// </summary>
/// <param name="Session">The session of the commands.</param>
/// <param name="NeedsPause">Whether an immediate retry would probably be dropped too.</param>
/// <param name="Sequences">The sequence numbers of the commands.</param>
internal sealed record DropNotice(ulong Session, bool NeedsPause, List<long> Sequences)
{
    private const ulong NoSession = ulong.MaxValue;

    /// <summary>
    /// If set, this replica has lost the leader or owner of some commands, and can serve their retries. The notice
    /// names only those that went to an owner and have <see cref="ProgressNotice.LargeBytes"/> or more. The replica
    /// travels as the leader hint.
    /// </summary>
    public ReplicaId? FailedOverAt { get; init; }

    /// <summary>Returns null if the message is not a well-formed notice.</summary>
    public static DropNotice? Read(IClientReply reply)
    {
        if (reply is not ClientReplies { Session: NoSession, Count: 0 } replies)
        {
            return null;
        }

        try
        {
            var reader = new WireReader(replies.Results);
            var notice = new DropNotice(reader.UInt64(), reader.Bool(), []);
            while (!reader.End)
            {
                notice.Sequences.Add(reader.VarInt());
            }

            var isFailover = notice.Sequences.Count == 0 || replies.Leader != default;
            return isFailover ? notice with { FailedOverAt = replies.Leader } : notice;
        }
        catch (WireFormatException)
        {
            return null;
        }
    }

    public ClientReplies ToReplies()
    {
        var writer = new WireWriter();
        writer.UInt64(Session);
        writer.Bool(NeedsPause);
        Sequences.ForEach(sequence => writer.VarInt(sequence));
        return new ClientReplies(NoSession, FailedOverAt ?? default, 0, Ballot.Zero, 0, 0, writer.WrittenMemory);
    }
}
