using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>
/// Tells a client that the replica which it asked lacks a quorum for the keys of some commands. It travels as a
/// <see cref="ClientReplies"/> for session 0 with a count of 0. A client that does not know it ignores it, and retries
/// as after a lost request. An ordinary refusal would make such a client fail during a short outage.
/// <code>
/// notice := session u64, isRefused bool, reason text, sequence varint*
/// </code>
/// </summary>
/// <param name="Session">The session of the commands.</param>
/// <param name="IsRefused">
/// Whether this attempt was discarded before it reached a log or another replica, by a replica that serves other keys.
/// Otherwise the attempt may still take effect.
/// </param>
/// <param name="Reason">Names the prefix and the missing zones.</param>
/// <param name="Sequences">The sequence numbers of the commands.</param>
internal sealed record QuorumNotice(ulong Session, bool IsRefused, string Reason, List<long> Sequences)
{
    /// <summary>Returns null if the message is not a notice.</summary>
    /// <exception cref="WireFormatException">The notice is malformed.</exception>
    public static QuorumNotice? Read(ClientReplies replies)
    {
        if (replies is not { Session: 0, Count: 0 })
        {
            return null;
        }

        var reader = new WireReader(replies.Results);
        var notice = new QuorumNotice(reader.UInt64(), reader.Bool(), reader.Text(), []);
        while (!reader.End)
        {
            notice.Sequences.Add(reader.VarInt());
        }

        return notice;
    }

    public ClientReplies ToReplies(ReplicaId from)
    {
        var writer = new WireWriter();
        writer.UInt64(Session);
        writer.Bool(IsRefused);
        writer.Text(Reason);
        Sequences.ForEach(sequence => writer.VarInt(sequence));
        return new ClientReplies(0, from, 0, Ballot.Zero, 0, 0, writer.WrittenMemory);
    }
}
