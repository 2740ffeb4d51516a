using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.WPaxosBugs;
using Plants = System.Collections.Immutable.ImmutableDictionary<string, Paxi.Protocols.Tests.Planted.Plant>;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>
/// The mistakes of <c>spec/sweeps.qnt</c>. <c>SweepCounterexampleTests</c> has a schedule for each. The swarm must also
/// find those in <see cref="All"/>.
/// </summary>
internal static class SweepBugs
{
    private const byte RecordTable = 6, IndexTable = 9;

    /// <summary>The tables in memory would hide a wrong journal until the next restart.</summary>
    private static Plants ReadsJournalAfterAbsence =>
        Learner(Seams.Hands(static context => context.Without(static (table, _) => table == IndexTable)));

    public static PlantedBug ListsAreIgnored { get; } = OnReturn(
        "returning voter that erases nothing", "a voter that has missed sweeps keeps their keys",
        static (_, writes) => writes.Where(static write => write.Table > WPaxosJournal.StateTable));

    public static PlantedBug VotesAreKept { get; } = OnReturn(
        "returning voter that keeps its votes", "a voter that has missed sweeps erases only promises and states",
        static (_, writes) => writes.Where(static write => write.Table != WPaxosJournal.VoteTable));

    public static PlantedBug EverythingIsErased { get; } = OnReturn(
        "returning voter that erases everything", "a voter that has missed sweeps starts empty, as a new replica does",
        static (store, writes) => [.. WPaxosJournal.EraseAll(store), .. writes]);

    public static PlantedBug FailedSealCounts { get; } = Bug(
        "seal of a failed sweep", "a voter erases the list that it has sealed, whichever sweep the epoch names",
        ReadsJournalAfterAbsence) with
    {
        Journal = static (_, epoch, right) => right(epoch with { Generation = epoch.Generation with { SweepId = 0 } })
            is var wrong && right(epoch) is var writes && IsReturn(writes) ? wrong : writes,
    };

    public static PlantedBug QuorumsAreIgnored { get; } = Bug(
        "sweep without a key's quorums", "a majority erases keys that the absent voters can write alone",
        Sweeper(static context => context with { KeyQuorums = new(QuorumSystem.Majority(context.Members)) }));

    public static PlantedBug LeasesAreIgnored { get; } = Bug(
        "sweep that ignores absent leases", "an absent owner reads an erased key under its lease",
        Sweeper(static context => context.Sending(static (_, sent) => sent is PartialStep step ? step.Step : sent)));

    public static PlantedBug FrozenKeysAreConfirmed { get; } = Bug(
        "confirmation of a frozen key", "a sealed acceptor confirms an absent owner's reads of an erased key",
        Acceptor(Seams.Hands(static context => context.Sending(static (to, sent) => sent is Confirmed answer
            ? answer with { Refused = [.. answer.Refused.Where(refused => refused.Promised.Owner != to)] }
            : sent))));

    public static PlantedBug TiesAreIgnored { get; } = Bug(
        "sweep of a transaction's home", "a key is erased although an unfinished transaction names it",
        Plants.Empty.Add(
            WPaxosRoles.Sweeper, static (right, context) => Props.Create(() => new TieIgnorer(right, context))));

    public static ImmutableArray<PlantedBug> All { get; } =
        [ListsAreIgnored, VotesAreKept, EverythingIsErased, QuorumsAreIgnored];

    private static PlantedBug Bug(string name, string what, Plants plants) =>
        new(name, what, "a counterexample of spec/sweeps.qnt")
        {
            Checks =
            [
                .. LostCommand, KeyLives.Title, Promises, OneValue, OneLeader, Prefix, Snapshots, StatesEqual,
                ExactlyOnce,
            ],
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Zones = 3, Nodes = 1, Operations = 600 },
            ChangesMembers = true,
            Plans = new("only the seeds with sweeps", static plan => RunPlanner.Sweeps(plan) ? plan : null),
            Seeds = 600,
            Plants = plants,
        };

    private static PlantedBug OnReturn(
        string name, string what, Func<IJournalStore, IReadOnlyList<JournalWrite>, IEnumerable<JournalWrite>> change) =>
        Bug(name, what, ReadsJournalAfterAbsence) with
        {
            Journal = (store, epoch, right) =>
                right(epoch) is var writes && IsReturn(writes) ? [.. change(store, writes)] : writes,
        };

    /// <summary>A returning voter stores the sessions and the last sweep, and already has the lists.</summary>
    private static bool IsReturn(IReadOnlyList<JournalWrite> writes) =>
        writes.Count(static write => write is { Table: RecordTable, Kind: JournalWriteKind.Put }) == 2
        && writes.All(static write => write.Table != IndexTable);

    private static Plants Sweeper(Func<ReplicaContext, ReplicaContext> change) =>
        Plants.Empty.Add(WPaxosRoles.Sweeper, Seams.Hands(change));

    /// <summary>Takes every candidate for frozen.</summary>
    private sealed class TieIgnorer(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message) => Pass(message is Frozen { Token: SweepStep step } frozen
            ? frozen with
            {
                Keys = step.Candidates.ToDictionary(static one => one.Object, place => frozen.Keys.GetValueOrDefault(
                    place.Object, (new(place.Object, 0, place.Slot), new(1000, 0, [])))),
            }
            : message);
    }
}
