using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

/// <summary>
/// The answer to commands whose caller lacks a right. Clients of every version read it: the commands are invalid, with the
/// reason. It names no replica as the proposer, which tells it from the word of a state machine.
/// </summary>
internal static class Denials
{
    private const int MaxBytes = 1 << 20;

    public static ClientReplies Of(ulong session, IReadOnlyList<long> sequences, string reason)
    {
        var (results, text) = (new WireWriter(), Encoding.UTF8.GetBytes(reason));
        foreach (var sequence in sequences)
        {
            results.VarInt(sequence);
            results.Byte((byte)CommandStatus.Invalid);
            // The largest block must have an answer that fits a frame.
            results.Bytes(results.Length < MaxBytes ? text : "a right is lacking"u8);
        }

        return new ClientReplies(session, default, 0, Ballot.Zero, 0, sequences.Count, results.WrittenMemory);
    }

    public static bool IsOne(ClientReplies replies, CommandStatus status) => status == CommandStatus.Invalid && replies.Leader == default;
}
