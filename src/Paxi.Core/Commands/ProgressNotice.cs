using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>
/// Tells a client that large commands are waiting for a saturated link, so that it does not resend them. It is a
/// <see cref="ClientReplies"/> with a count of 0, whose bytes are the sequence numbers as varints. A client that does
/// not know it finds no result in it.
/// </summary>
internal static class ProgressNotice
{
    /// <summary>A smaller command is cheaper to resend than to track.</summary>
    public const int LargeBytes = 1 << 10;

    public static ClientReplies Create(ulong session, IEnumerable<long> sequences)
    {
        var writer = new WireWriter();
        foreach (var sequence in sequences)
        {
            writer.VarInt(sequence);
        }

        return new ClientReplies(session, default, 0, Ballot.Zero, 0, 0, writer.WrittenMemory);
    }

    public static bool IsOne(ClientReplies replies) => replies is { Count: 0, Results.IsEmpty: false };

    /// <exception cref="WireFormatException">The notice is malformed.</exception>
    public static List<long> Sequences(ClientReplies notice)
    {
        var sequences = new List<long>();
        for (var reader = new WireReader(notice.Results); !reader.End;)
        {
            sequences.Add(reader.VarInt());
        }

        return sequences;
    }
}
