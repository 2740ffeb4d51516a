using System.Buffers.Binary;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// The record that an acceptor stores in addition to its log (<see cref="LogJournal"/>).
/// <code>
/// table 1   "promise"    ballot u64    the highest ballot that the acceptor has promised
/// </code>
/// </summary>
internal static class PaxosJournal
{
    private static readonly byte[] PromiseKey = "promise"u8.ToArray();

    /// <summary>Returns the write that stores a promise.</summary>
    public static JournalWrite Promised(Ballot ballot)
    {
        var value = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(value, ballot.Packed);
        return JournalWrite.Put(LogJournal.StateTable, PromiseKey, value);
    }

    /// <summary>Reads the highest promised ballot; zero in an empty journal.</summary>
    public static Ballot ReadPromised(IJournalStore store)
    {
        foreach (var (key, value) in store.Read(LogJournal.StateTable, PromiseKey))
        {
            return key.AsSpan().SequenceEqual(PromiseKey)
                ? Ballot.FromPacked(BinaryPrimitives.ReadUInt64LittleEndian(value))
                : default;
        }

        return default;
    }
}
