using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.WPaxosBugs;
using Plants = System.Collections.Immutable.ImmutableDictionary<string, Paxi.Protocols.Tests.Planted.Plant>;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>
/// Each of these omits a part of one rule in <c>RangeMessages.cs</c>. <c>RangeCounterexampleTests</c> has a schedule
/// for each. The swarm must also find those in <see cref="All"/>.
/// </summary>
internal static class RangeBugs
{
    public static Plants ReportIsEmpty =>
        Sends<RangePromise>(static (_, sent) => sent with { Existing = KeyFilter.For(0) });

    public static Plants PromiseIsNotDurable => Acceptor(Seams.Hands(WithoutFloors));

    public static Plants OverlapIsIgnored =>
        Acceptor(static (right, context) => Props.Create(() => new LowRangePromiser(right, context)));

    public static Plants VoteIgnoresFloor => Acceptor(Receives(static (_, message) => message is Accepts accepts
        ? [.. accepts.Proposals.Select(static proposal => BypassFloor(proposal.Place)), message]
        : [message]));

    /// <summary>A refusal for a floor names a ballot of the replica that has asked.</summary>
    public static Plants ConfirmationIgnoresFloor => Sends<Confirmed>(static (to, sent) =>
        sent with { Refused = [.. sent.Refused.Where(refused => refused.Promised.Owner != to)] });

    public static Plants CopiedPromiseIgnoresFloor => Acceptor(Receives(static (_, message) => message is Adopt adopt
        ? [.. adopt.Objects.Select(static copy => BypassFloor(new(copy.Object, copy.Ballot, Slot: 1))), message]
        : [message]));

    public static Plants PrepareIgnoresFloor =>
        Acceptor(static (right, context) => Props.Create(() => new LowPromiser(right, context)));

    public static Plants KeyBallotIgnoresFloor => Owners(Seams.Intercepts(static () =>
        static message => message is ObjectKnown known ? known with { Floor = default } : message));

    public static Plants RangeBallotIgnoresFloors => Owners(static (right, context) =>
        Receives(static (_, message) => message is RangePromise promise ? [FloorOf(promise), message] : [message])(
            right, WithoutFloors(context)));

    public static Plants OwnPromiseIsNotNeeded => Owners(Receives(static (context, message) =>
        message is RangePromise promise
            ? [FloorOf(promise), message, promise with { From = context.Self }]
            : [message]));

    public static Plants QuorumIsNotNeeded => Owners(Receives(static (context, message) =>
        message is RangePromise promise
            ? [.. context.Members.Select(member => promise with { From = member })]
            : [message]));

    public static Plants RangesOutliveTheTable => Owners(static (right, context) =>
    {
        // This prepares the kept tables for the new epoch, and the router takes them only when it starts.
        var props = right.Props(context);
        if (RetainedTables.Find<RetainedOwners>(context) is { Table: var table })
        {
            table.Erase(new(WPaxos.RangeCluster.Key));
        }

        return props;
    });

    public static Plants SweepErasesFloors => Acceptor(
        Seams.Hands(static context => context.Epoch.Generation.SweptEpoch > 0 ? WithoutFloors(context) : context));

    public static Plants SyncCopiesNoRanges => Sends<Holdings>(static (_, sent) => sent with { Ranges = [] });

    public static Plants AbsenceIgnoresFloors => Sends<Confirmed>(static (_, sent) => sent with { InRanges = [] });

    public static Plants AbsenceTrustsAnyOwnRange => Owners(Receives(static (_, message) => message is Confirmed answer
        ? [answer with { InRanges = [.. answer.InRanges.Select(static one => (one.Index, default(Ballot)))] }]
        : [message]));

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        InSwarm(ReportIsEmpty, "range promise that reports no keys",
            "the holder of a range creates a key that another replica has already written"),
        InSwarm(AbsenceIgnoresFloors, "absent read that ignores ranges",
            "a phase-2 quorum confirms that a key is absent, although another zone has created it in a range"),
    ];

    private static PlantedBug InSwarm(Plants plants, string name, string what) =>
        new(name, what, "a counterexample of spec/ranges.qnt")
        {
            Checks = [.. LostCommand, OneValue, OneLeader],
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Zones = 3, Nodes = 1, Operations = 60 },
            ChangesMembers = true,
            Plans = new("only the seeds with new keys", static plan => plan.CreatesKeys ? plan : null),
            Seeds = 200,
            Plants = plants,
        };

    private static ReplicaContext WithoutFloors(ReplicaContext context) =>
        context.Without(static (table, _) => table == RangeJournal.Table);

    private static FloorsChanged FloorOf(RangePromise promise) => new(RangeFloors.None.With(promise.Range));

    /// <summary>Gives the row the ballot, as the copy of a decided state does. No sync has this token.</summary>
    private static Adopt BypassFloor(Place place) =>
        new(Token: -1, [new(place.Object, place.Ballot, Truncated: 1, [])]);

    private static Plants Sends<T>(Func<ReplicaId?, T, T> change)
        where T : IWireMessage => Acceptor(
        Seams.Hands(context => context.Sending((to, message) => message is T sent ? change(to, sent) : message)));

    /// <summary>Gives the role several messages in place of each one.</summary>
    private static Plant Receives(Func<ReplicaContext, object, object[]> change) =>
        (right, context) => Props.Create(() => new Replacer(right, context, change));

    private sealed class Replacer(
        RoleDefinition right, ReplicaContext context, Func<ReplicaContext, object, object[]> change)
        : Interposer(right, context)
    {
        protected override void OnReceive(object message) => Array.ForEach(change(Replica, message), Pass);
    }

    /// <summary>
    /// Promises a range that the acceptor refuses for an overlapping one. The acceptor is asked again with a ballot
    /// that it allows, so the report is correct and no floor is lowered.
    /// </summary>
    private sealed class LowRangePromiser(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly Dictionary<ReplicaId, RangeBallot> _asked = [];

        protected override void OnReceive(object message)
        {
            if (message is PrepareRange prepare)
            {
                _asked[prepare.From] = prepare.Range;
            }

            Pass(message);
        }

        protected override ReplicaContext Change(ReplicaContext context) => context.Sending((to, message) =>
        {
            if (to is not { } asker || !_asked.TryGetValue(asker, out var range))
            {
                return message;
            }

            if (message is HigherRange higher)
            {
                Role.Tell(new PrepareRange(asker, range with { Ballot = higher.Range.Ballot.Next(asker) }));
                return null;
            }

            return message is RangePromise promise ? promise with { Range = range } : message;
        });
    }

    /// <summary>Promises where the acceptor refuses for a floor. The key must have no votes there.</summary>
    private sealed class LowPromiser(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override ReplicaContext Change(ReplicaContext context) => context.Sending((to, message) =>
        {
            if (message is not Reject reject || reject.Promised.Owner != to)
            {
                return message is HigherRange ? null : message;
            }

            Role.Tell(BypassFloor(new Place(reject.Object, reject.Ballot, Slot: 1)));
            return new Promise(
                reject.From, reject.Object, reject.Ballot, FirstSlot: 1, IsLast: true, Truncated: 0, Decided: 0, []);
        });
    }
}
