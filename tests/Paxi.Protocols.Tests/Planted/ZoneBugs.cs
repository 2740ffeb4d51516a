using System.Buffers;
using System.Collections.Immutable;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.VPaxos;
using Paxi.Protocols.WanKeeper;
using Paxi.Protocols.Zones;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Defects in the rules of Vertical Paxos and WanKeeper.</summary>
internal static class ZoneBugs
{
    private const string Vertical = "Lamport, Malkhi and Zhou (2009)";
    private const string Tokens = "Ailijiang et al. (2017)";

    private static readonly ImmutableArray<string> Forked = ["one history per object", CheckNames.ExactlyOnce, .. CheckNames.LostCommand];

    private static readonly PlanChange Restless = new("every request moves its object", static plan => plan with
    {
        Settings = plan.Settings + "steal.adaptive = off\nprotocol.vpaxos.move-timeout = 1ms\nprotocol.wankeeper.policy = immediate\n"
            + "retransmit-interval = 10ms\n",
    });

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Bug(new VPaxosProtocol(), "move without state", "the new zone begins without the object's value", "Paxi's VPaxos",
            static right => new Changed(right) { Applies = (row, step) => right.Apply(row, step with { State = [] }) }),
        Bug(new VPaxosProtocol(), "serves when adopted", "the new zone serves before the master has made its ballot active", Vertical,
            static right => new Changed(right)
            {
                Applies = (row, step) => right.Apply(row, step) is var next && step.Verb == VPaxosRules.Adopt && next != row
                    ? next with { Custody = Custody.Serving }
                    : step.Verb == VPaxosRules.Activate && row.Serves && row.NextBallot == step.Ballot ? row with { Ballot = step.Ballot } : next,
                Owes = view => right.NextStep(view.Local is { Serves: true, IsMoving: true } own ? view with { Local = own with { Custody = Custody.Suspended } } : view),
            }),
        Bug(new VPaxosProtocol(), "release not in the log", "the old zone sends its state, and nothing in its log stops it", Vertical,
            static right => new Changed(right)
            {
                Applies = (row, step) => right.Apply(row, step.Verb == VPaxosRules.Adopt && step.Before > step.Ballot
                    ? step with { Ballot = step.Before, Before = step.Ballot }
                    : step),

                // A copy is made for the ballot that serves, so the two ballots travel the other way round.
                Owes = view => right.NextStep(view) is var owed && owed?.Step.Verb == VPaxosRules.Release
                    ? new PendingStep(view.Wide.NextZone, owed.Step with { Verb = VPaxosRules.Adopt, Before = view.Wide.NextBallot }) { IsCopy = true }
                    : owed,
            }),
        Bug(new VPaxosProtocol(), "completes any ballot", "the master makes a ballot active that a later one has replaced", Vertical,
            static right => new Changed(right)
            {
                Applies = (row, step) => step.Verb == VPaxosRules.Complete ? row with { Ballot = step.Ballot, Zone = step.Zone } : right.Apply(row, step),
                Owes = view => right.NextStep(view) is var owed && owed?.Step.Verb == VPaxosRules.Complete
                    ? owed with { Step = owed.Step with { Zone = view.Here } }
                    : owed,
            }) with { Checks = [.. Forked, CheckNames.Liveness] },
        Bug(new VPaxosProtocol(), "sessions left behind", "an object moves without its sessions", "Lee et al. (2015): they must move with it",
            static right => right, static (machine, limits) => new WithoutSessions(machine, new ReplicatedObjects(machine, limits))),
        Bug(new WanKeeperProtocol(), "token taken twice", "a zone does not compare ballots, and takes an old grant for a new one", Tokens,
            static right => new Changed(right)
            {
                Applies = (row, step) => right.Apply(step.Verb == WanKeeperRules.Take ? Row.Unknown : row, step),
                Owes = view => right.NextStep(view.Wide.Zone == view.Here && !view.Local.Serves ? view with { Local = Row.Unknown } : view),
            }),
        Bug(new WanKeeperProtocol(), "return before give up", "a zone returns a token that its log still holds", Tokens,
            static right => new Changed(right)
            {
                Owes = view => right.NextStep(view) is var owed && owed?.Step.Verb == WanKeeperRules.GiveUp
                    ? new PendingStep(ZoneRules.Wide, owed.Step with { Verb = WanKeeperRules.Return }) { IsCopy = true }
                    : owed,
            }),
        Bug(new WanKeeperProtocol(), "token overtakes writes", "a token comes back alone, and the broker goes on from what was shipped", Tokens,
            static right => new Changed(right)
            {
                Applies = (row, step) => right.Apply(row, step.Verb == WanKeeperRules.Return ? step with { State = row.State } : step),
            }),
        Bug(new WanKeeperProtocol(), "returns in arrival order", "the broker takes the states of zones as they arrive", "Paxi's WanKeeper",
            static right => new Changed(right)
            {
                Applies = (row, step) => right.Apply(row, step.Verb == WanKeeperRules.Return ? step with { Ballot = row.Ballot } : step),
            }),
    ];

    private static PlantedBug Bug(
        ZoneProtocol protocol, string name, string what, string origin, Func<ZoneRules, ZoneRules> change,
        Func<IObjectStateMachine, SessionLimits, ObjectStates>? states = null) => new(name, what, origin)
        {
            Protocol = protocol,
            Checks = Forked,
            Options = Runs.One with { Zones = 3 },
            Plans = Restless,
            Seeds = 20,
            Plants = ImmutableDictionary<string, Plant>.Empty.Add(ZoneOwnersActor.Role, (_, context) =>
            {
                var options = protocol.Options(context);
                return ZoneOwnersActor.Props(context with { ObjectStates = states ?? context.ObjectStates }, options with { Rules = change(options.Rules) });
            }),
        };

    private sealed class Changed(ZoneRules right) : ZoneRules
    {
        public Func<Row, Step, Row>? Applies { get; init; }

        public Func<View, PendingStep?>? Owes { get; init; }

        public override string WideName => right.WideName;

        public override bool HasCopies => right.HasCopies;

        public override Row Apply(Row row, Step step) => (Applies ?? right.Apply)(row, step);

        public override PendingStep? NextStep(View view) => (Owes ?? right.NextStep)(view);

        public override int GroupFor(IReadOnlyList<View> views, int asked) => right.GroupFor(views, asked);

        public override PendingStep? Fetch(View view, int group) => right.Fetch(view, group);

        public override bool HandsOver(int group) => right.HandsOver(group);

        public override PendingStep? HandOver(View view, int zone) => right.HandOver(view, zone);
    }

    private sealed class WithoutSessions(IObjectStateMachine machine, ObjectStates right) : ObjectStates
    {
        public override void Execute(ReadOnlySpan<ObjectKey> objects, Batch batch, ResultBlocks? results) => right.Execute(objects, batch, results);

        public override IReadOnlyList<ResultBlock> Read(Batch batch) => right.Read(batch);

        public override void WriteObject(ObjectKey key, IBufferWriter<byte> state) => machine.WriteObject(key, state);

        public override void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => machine.ReadObject(key, state);
    }
}
