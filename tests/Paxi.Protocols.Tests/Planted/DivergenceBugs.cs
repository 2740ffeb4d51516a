using System.Collections.Immutable;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Defects in the detection of old journals and diverged logs.</summary>
internal static class DivergenceBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        new("an old copy that passes for a new journal",
            "a replica reports another journal ID after each start, so what its peers have stored never applies",
            "Paxos Made Simple, 2.3: an acceptor must remember its promises and votes across a restart")
        {
            Checks = [CopiesStop, .. LostCommand],
            Options = Runs.Busy with { Faults = FaultChoice.Parse(FaultPlan.OldDisks) },
            Plants = Learner(static (right, context) =>
            {
                context.JournalIdentified!((ulong)context.Random("planted").NextInt64(1, long.MaxValue));
                return right.Props(context);
            }),
        },
        new("a log hash that restarts at a snapshot", "after a restart the hash lacks the entries of the snapshot",
            "a running checksum must be stored with the state that it covers")
        {
            Checks = [NoFalseAlarm],
            Plants = Learner(static (right, context) =>
                right.Props(context with { Store = new HashlessHeaders(context.Store) })),
        },
    ];

    private static Dictionary<string, Plant> Learner(Plant plant) => new() { [PaxosRoles.Learner] = plant };

    /// <summary>Reads the log's hash in a snapshot's header as 0.</summary>
    private sealed class HashlessHeaders(IJournalStore store) : IJournalStore
    {
        public bool IsVolatile => store.IsVolatile;

        public IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default) =>
            store.Read(table, from).Select(row => table == LogJournal.StateTable && row.Key.SequenceEqual("snapshot"u8)
                ? new(row.Key, [.. row.Value[..^sizeof(ulong)], .. new byte[sizeof(ulong)]])
                : row);

        public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done) =>
            store.Commit(writes, done);

        public void Dispose() => store.Dispose();
    }
}
