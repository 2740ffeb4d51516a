using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.WPaxosBugs;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Violations of the rules in <c>JournalLogs.cs</c>.</summary>
internal static class JournalLogBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Bug("executed log that is not read", "a starting replica loads only its checkpoints") with
        {
            Plants = Learner(WithoutExecutedLog).AddRange(Acceptor(WithoutExecutedLog)),
        },
        Bug("vote log cut with needed votes", "a cut does not move the remaining votes to their table") with
        {
            Plants = Acceptor(Dropping(WPaxosJournal.VoteTable, JournalLogs.VoteLogTable)),
        },
        Bug("executed log cut without checkpoints", "the last commit of a cut only deletes the records") with
        {
            Plants = Learner(Dropping(WPaxosJournal.StateTable, JournalLogs.ExecutedLogTable)),
        },
        Bug("vote log dropped at a start", "the votes in the log are deleted instead of moved") with
        {
            Journal = static (_, epoch, right) =>
                WithoutPuts(right(epoch), WPaxosJournal.VoteTable, JournalLogs.VoteLogTable),
        },
        Bug("erased key in the executed log", "a sweep does not list the keys whose logged slots no longer count") with
        {
            Options = Runs.Three with { Zones = 3, Nodes = 1, Operations = 600, Level = Epoch.HighestLevel },
            ChangesMembers = true,
            Plans = new("only the seeds with sweeps", static plan => RunPlanner.Sweeps(plan) ? plan : null),
            Journal = static (_, epoch, right) =>
                [.. right(epoch).Where(static write => write.Table != JournalLogs.ErasedTable)],
        },
    ];

    private static Plant WithoutExecutedLog =>
        Seams.Hands(static context => context.Without(static (table, _) => table == JournalLogs.ExecutedLogTable));

    private static PlantedBug Bug(string name, string what) => new(name, what, "a rule of JournalLogs.cs")
    {
        Checks = [.. LostCommand, KeyLives.Title, Promises, OneValue, Prefix, Snapshots, StatesEqual, ExactlyOnce],
        Protocol = WPaxosProtocol.WPaxos,
        Options = Runs.Three with { Operations = 600, Level = Epoch.HighestLevel },
        Seeds = 300,
    };

    private static Plant Dropping(byte table, byte log) =>
        (right, context) => Props.Create(() => new PutDropper(right, context, table, log));

    /// <summary>Removes the records of a table from a commit that cuts the log.</summary>
    private static IReadOnlyList<JournalWrite> WithoutPuts(IReadOnlyList<JournalWrite> writes, byte table, byte log) =>
        writes.Any(write => write.Table == log && write.Kind == JournalWriteKind.DeleteRange)
            ? [.. writes.Where(write => write.Table != table)]
            : writes;

    private sealed class PutDropper(RoleDefinition right, ReplicaContext context, byte table, byte log)
        : Interposer(right, context)
    {
        protected override ReplicaContext Change(ReplicaContext context) => context with { Journal = Self };

        protected override void OnReceive(object message)
        {
            if (message is Persist persist)
            {
                Replica.Journal.Tell(persist with { Writes = WithoutPuts(persist.Writes, table, log) }, Role);
            }
            else
            {
                Pass(message);
            }
        }
    }
}
