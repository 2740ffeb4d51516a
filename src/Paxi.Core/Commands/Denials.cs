using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>
/// Builds the reply to commands whose caller lacks a permission. It names no proposer, which distinguishes it from a
/// gateway's refusal. The status is not "invalid", which means a certain failure, because an earlier attempt may have
/// taken effect.
/// </summary>
internal static class Denials
{
    private const int MaxBytes = 1 << 20;

    public static ClientReplies Of(ulong session, IReadOnlyList<(long Sequence, string Reason)> denied)
    {
        var results = new WireWriter();
        foreach (var (sequence, reason) in denied)
        {
            results.VarInt(sequence);
            results.Byte((byte)CommandStatus.Refused);
            // The largest block must have an answer that fits a frame.
            results.Bytes(results.Length < MaxBytes ? Encoding.UTF8.GetBytes(reason) : "permission missing"u8);
        }

        return new ClientReplies(session, default, 0, Ballot.Zero, 0, denied.Count, results.WrittenMemory);
    }

    public static bool IsDenial(ClientReplies replies, CommandStatus status) =>
        status == CommandStatus.Refused && replies.Leader == default;
}
