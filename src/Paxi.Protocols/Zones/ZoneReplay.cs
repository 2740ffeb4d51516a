using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.PaxosGroups;

namespace Paxi.Protocols.Zones;

/// <summary>
/// Rebuilds the store from a stopped replica's journal. A replica is in two Paxos groups: that of its zone, and the
/// wide group of all replicas, which has log 0. Objects move between groups (ZoneMessages.cs), so both logs are
/// replayed, and each object gets the newer state among the groups that hold one.
/// </summary>
internal static class ZoneReplay
{
    public static void Run(JournalReplay replay, ZoneRules rules)
    {
        var limits = PaxosOptions.Create(replay.Settings).Sessions;
        var tables = new List<GroupTable>();
        foreach (var (number, log) in GroupStore.LogsIn(replay.Journal))
        {
            var (zone, store) = (number == 0 ? ZoneRules.Wide : replay.Identity.Replica.Zone, replay.CreateStore());
            // The clock stands still, so no result expires. No role runs, so the callbacks do nothing.
            var table = new GroupTable(zone, rules, new ReplicatedObjects(store, limits), static _ => { },
                retention: TimeSpan.FromHours(1), now: static () => TimeSpan.Zero);
            LogReplay.Run(replay, log, new GroupState(table, store, limits, static _ => { }));
            tables.Add(table);
        }

        var (result, elsewhere) = (new ReplicatedObjects(replay.AddStore(), limits), 0L);
        foreach (var key in tables.SelectMany(static table => table.Keys).Distinct())
        {
            var newest = tables.Where(table => table.Contains(key) && table[key].Custody != Custody.None)
                .MaxBy(table => (table[key].Ballot, table[key].Version));
            if (newest is null)
            {
                elsewhere++;
            }
            else if (newest.StateOf(key) is { Length: > 0 } state)
            {
                result.ReadObject(key, state);
            }
        }

        replay.Limitation = rules.HasCopies
            ? "A key whose token is in another zone has the last value that this zone received from there."
            : FormattableString.Invariant($"Only the keys of zone {replay.Identity.Replica.Zone} are saved; ")
                + FormattableString.Invariant($"other zones have {elsewhere}. Back up a replica of each zone. ")
                + "A key that was moving may be saved in two zones, and the copy in the zone that it left may be older.";
    }
}
