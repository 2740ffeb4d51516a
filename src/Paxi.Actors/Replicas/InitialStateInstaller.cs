using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Moves the parts of a restore into the protocol's tables, before the roles first start. Each commit deletes the parts
/// that it has converted, so the replica continues after a crash.
/// </summary>
internal static class InitialStateInstaller
{
    private const int BatchBytes = 4 << 20;

    /// <returns>The next commit; empty if nothing is left to install.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static List<JournalWrite> NextBatch(ReplicaStart start)
    {
        if (IInstallsState.Of(start.Protocol) is not { } protocol
            || InitialStateJournal.Read(start.Store) is not ({ } state, { } first))
        {
            return [];
        }

        var (writes, bytes) = (new List<JournalWrite>(), 0);
        foreach (var (number, part) in InitialStateJournal.ReadParts(start.Store))
        {
            try
            {
                writes.AddRange(protocol.Install(state, number, part, first.KeyQuorums(start.Rules)));
            }
            catch (WireFormatException damage)
            {
                throw new JournalException($"part {number} of the restore cannot be read: {damage.Message}", damage);
            }

            writes.Add(InitialStateJournal.DeletePart(number));
            bytes += part.Length;
            if (bytes >= BatchBytes)
            {
                break;
            }
        }

        return writes;
    }
}
