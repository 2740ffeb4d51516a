using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

/// <summary>
/// The answer to commands whose caller lacks a right. It names no replica as the proposer, which tells it from a
/// gateway's refusal. They are not invalid: a client of 0.1.0 would call that a failure, though another copy may have
/// taken effect.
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
            results.Byte((byte)CommandStatus.Refused);
            // The largest block must have an answer that fits a frame.
            results.Bytes(results.Length < MaxBytes ? text : "a right is lacking"u8);
        }

        return new ClientReplies(session, default, 0, Ballot.Zero, 0, sequences.Count, results.WrittenMemory);
    }

    public static bool IsOne(ClientReplies replies, CommandStatus status) =>
        status == CommandStatus.Refused && replies.Leader == default;
}
