using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Checks;
using static Paxi.Protocols.Tests.Planted.WPaxosBugs;
using Plants = System.Collections.Immutable.ImmutableDictionary<string, Paxi.Protocols.Tests.Planted.Plant>;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>
/// Each bug breaks one rule of "Transactions" in <c>TransactionMessages.cs</c>. <c>PartCounterexampleTests</c> has a
/// schedule for each. The swarm must also find those in <see cref="All"/>, which shows that its faults leave
/// transactions with only some of their parts.
/// </summary>
internal static class PartBugs
{
    /// <summary>Rule 1: the dry run does not wait for the execution of the last decided slots.</summary>
    public static Plants DryRunIsStale =>
        Learner(static (right, context) => Props.Create(() => new DryRunFirst(right, context)));

    /// <summary>Rule 2: a part is decided by its own quorum.</summary>
    public static Plants PartIsDecidedAlone => Changes<Put>(static put => put with { IsJoint = false });

    /// <summary>Rule 3: the slot of every vote that phase 1 finds counts as known to be decided.</summary>
    public static Plants KnownSlotIsInvented => Changes<Promise>(static promise =>
        promise.Votes is [.., var last] ? promise with { Decided = last.Place.Slot } : promise);

    /// <summary>Rule 3: phase 1 ignores the decided slot that a vote states.</summary>
    public static Plants KnownSlotIsIgnored => ChangesVotes(static vote => vote with { Decided = 0 });

    /// <summary>Rule 4: a part leaves no receipt.</summary>
    public static Plants NoReceipts => DropsReceipt(slotsBefore: 0);

    /// <summary>Rule 5: a recovery proposes each found part again by itself, as Paxos would.</summary>
    public static Plants FoundPartIsRepeated => Changes<ReceiptKnown>(static known => known with { HasReceipt = true });

    /// <summary>Rule 5: a recovery proposes its no-ops although the acceptors do not confirm its ballots.</summary>
    public static Plants NoOpIsNotConfirmed => Changes<Confirmed>(static answer => answer with { Refused = [] });

    /// <summary>Rule 5: a recovery proposes its no-ops although an acceptor covers the slot.</summary>
    public static Plants CoveredSlotGetsNoOp => Owners(Misreads(SlotCoverage.Covered, asIf: SlotCoverage.Uncovered));

    /// <summary>Rule 6: a recovery ignores the ballots that a part names, and so uses any ballot that it has.</summary>
    public static Plants OldBallotIsAccepted => ChangesVotes(static vote => vote.Share is { } share
        ? vote with { Share = share with { Places = [.. share.Places.Select(WithoutBallot)] } }
        : vote);

    /// <summary>Rule 7: a vote counts as a durable state. The router's change undoes that for recoveries.</summary>
    public static Plants VoteCountsAsCovered =>
        Reports(SlotCoverage.Uncovered, asIf: SlotCoverage.Covered).SetItems(CoveredSlotGetsNoOp);

    /// <summary>Rule 7: a slot that is not covered counts as erased.</summary>
    public static Plants VoteCountsAsErased => Reports(SlotCoverage.Uncovered, asIf: SlotCoverage.Empty);

    /// <summary>Rule 7: a receipt waits for a slot of an erased log.</summary>
    public static Plants ErasedSlotIsAwaited => Reports(SlotCoverage.Empty, asIf: SlotCoverage.Uncovered);

    /// <summary>Rule 9: a part drops the previous slot's receipt, whichever objects that names.</summary>
    public static Plants ReceiptIsDroppedEarly => DropsReceipt(slotsBefore: 1);

    /// <summary>A sweep looks only at receipts, and not at the votes for parts that are not yet executed.</summary>
    public static Plants SweepIgnoresVotes => Changes<Freeze>(static freeze => freeze with { Tying = [] });

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        InSwarm("part decided by its own quorum", "a part takes effect before the other parts have their quorums",
            PartIsDecidedAlone),
        InSwarm("found part repeated alone", "a recovery proposes a found part again, whatever became of the others",
            FoundPartIsRepeated),
    ];

    private static PlantedBug InSwarm(string name, string what, Plants plants) =>
        new(name, what, "the rules of Paxos for a single log, applied to a transaction over several")
        {
            Checks = [AtomicRecordCheck.Title, .. CheckNames.LostCommand],
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Operations = 450, Level = Epoch.HighestLevel },
            Seeds = 300,
            Plans = ManyTransactions,
            Plants = plants,
        };

    private static Place WithoutBallot(Place place) => place with { Ballot = default };

    private static Plants Changes<T>(Func<T, T> change) where T : notnull =>
        Owners(Seams.Intercepts(() => message => message is T chosen ? change(chosen) : message));

    private static Plants Reports(SlotCoverage actual, SlotCoverage asIf) => Learner(Misreads(actual, asIf));

    private static Plant Misreads(SlotCoverage actual, SlotCoverage asIf) =>
        (right, context) => Props.Create(() => new Misreader(right, context, actual, asIf));

    private static Plants ChangesVotes(Func<Proposal, Proposal> change) =>
        Changes<Promise>(promise => promise with { Votes = [.. promise.Votes.Select(change)] });

    private static Plants DropsReceipt(int slotsBefore) => Changes<Put>(put =>
    {
        if (put.Share is not { Kind: ShareKind.Part } part)
        {
            return put;
        }

        // Only the primary's slot has commands.
        var own = put.Batch.IsNoOp ? part.Places[^1] : part.Primary;
        return put with { Share = part with { Drops = [.. part.Drops.Union([own.Slot - slotsBefore]).Order()] } };
    });

    /// <summary>Changes the acceptors' answers for one role.</summary>
    private sealed class Misreader(RoleDefinition right, ReplicaContext context, SlotCoverage actual, SlotCoverage asIf)
        : Interposer(right, context)
    {
        protected override void OnReceive(object message) => Pass(message is CoverageKnown known
            ? known with { Slots = [.. known.Slots.Select(slot => slot == actual ? asIf : slot)] }
            : message);
    }

    /// <summary>Lets a dry run overtake the decisions that arrive just before it.</summary>
    private sealed class DryRunFirst(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private ExecuteDecided? _delayed;

        protected override void OnReceive(object message)
        {
            if (message is GroupQuery query && _delayed is { Proposals: var unexecuted })
            {
                var places = query.Places.Select(place =>
                    place with { Slot = place.Slot - unexecuted.Count(one => one.Place.Object == place.Object) });
                Pass(query with { Places = [.. places] });
                return;
            }

            if (_delayed is not null)
            {
                Pass(_delayed);
            }

            _delayed = message as ExecuteDecided;
            if (_delayed is not null)
            {
                Self.Tell(new DelayEnded());
            }
            else if (message is not DelayEnded)
            {
                Pass(message);
            }
        }

        private sealed record DelayEnded;
    }
}
