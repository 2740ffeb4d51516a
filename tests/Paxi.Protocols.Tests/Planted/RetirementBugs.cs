using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.WPaxosBugs;
using Plants = System.Collections.Immutable.ImmutableDictionary<string, Paxi.Protocols.Tests.Planted.Plant>;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>
/// Each bug breaks one rule in <c>RetirementMessages.cs</c>. <c>RetirementTests</c> has a schedule for each. The swarm
/// must also find those in <see cref="All"/>.
/// </summary>
internal static class RetirementBugs
{
    public static PlantedBug RetiredWritesAreProposed { get; } = Bug(
        "proposal of a retired write", "keys forget idle sessions, and no replica refuses their late copies",
        Router(static (context, message) => message is RolesStarted
            ? [message, new ErasedSessionsKnown(context.Self, ErasedSessions.None)]
            : [message]));

    public static PlantedBug OnlyTheDriverRetires { get; } = Bug(
        "session that one replica retires", "only the driver of a sweep stores the numbers of the idle sessions",
        Plants.Empty.Add(WPaxosRoles.Sweeper, Seams.Hands(static context => context.Sending((to, sent) =>
            sent is RetiringStep step && to != context.Self ? new PartialStep(step.Step, step.Absent) : sent))));

    public static PlantedBug LaterWritesAreTrimmed { get; } = Bug(
        "trim of a session that has returned", "a key forgets a retired session although it has written again",
        Router(static (_, message) => message is TrimSessions trim
            ? [trim with { Retired = [.. trim.Retired.Select(one => KeyValuePair.Create(one.Key, long.MaxValue))] }]
            : [message]));

    public static PlantedBug RevivedVotesAreExecuted { get; } = Bug(
        "revived vote after a trim", "a vote from before a sweep is proposed again with the stamp of that sweep",
        Router(static (context, message) => [message is Promise promise ? Restamp(promise, context) : message]));

    public static PlantedBug EvictionLeavesTheFloor { get; } = Bug(
        "eviction without a floor", "a retired session is evicted, and its ID is then taken for a new one",
        Router(static (context, message) => message is RolesStarted
            ? [message, new ErasedSessionsKnown(context.Self, SessionsWithoutFloor(context))]
            : [message]));

    public static ImmutableArray<PlantedBug> All { get; } = [RetiredWritesAreProposed, LaterWritesAreTrimmed];

    private static PlantedBug Bug(string name, string what, Plants plants) =>
        new(name, what, "a record for deduplication that is dropped while a copy of its command can still arrive")
        {
            Checks = [ExactlyOnce],
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Operations = 600, Clients = 12 },
            ChangesMembers = true,
            Plans = new("keys forget sessions early", RunPlanner.WithRetirement),
            Seeds = 200,
            Plants = plants,
        };

    private static ErasedSessions SessionsWithoutFloor(ReplicaContext context)
    {
        var writer = new WireWriter();
        SweepJournal.ReadSessions(context.Store, context.Epoch)!.Write(writer);
        var bytes = writer.ToArray();
        Array.Clear(bytes, 0, sizeof(ulong));
        var reader = new WireReader(bytes);
        return ErasedSessions.Read(ref reader);
    }

    private static Promise Restamp(Promise promise, ReplicaContext context) => promise with
    {
        Votes =
        [
            .. promise.Votes.Select(vote =>
                vote.Batch.IsNoOp ? vote : vote with { Stamp = SweepStamp.Of(context.Epoch.Generation) }),
        ],
    };

    private static Plants Router(Func<ReplicaContext, object, object[]> change) =>
        Owners((right, context) => Props.Create(() => new Rewriter(right, context, change)));

    private sealed class Rewriter(
        RoleDefinition right, ReplicaContext context, Func<ReplicaContext, object, object[]> change)
        : Interposer(right, context)
    {
        protected override void OnReceive(object message) => Array.ForEach(change(Replica, message), Pass);
    }
}
