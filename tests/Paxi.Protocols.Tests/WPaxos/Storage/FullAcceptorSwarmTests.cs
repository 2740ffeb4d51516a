using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The swarm, with acceptors whose limit is so low that they are often full.</summary>
[Trait("Category", "swarm")]
public sealed class FullAcceptorSwarmTests
{
    private const int MinMixedRounds = 3;

    private readonly List<string> _missingVotes = [];

    /// <summary>The rounds whose last vote was admitted, after an earlier one had found no room.</summary>
    private int _mixedRounds;

    [Fact]
    public void A_full_acceptor_acknowledges_only_the_votes_that_it_has_stored()
    {
        var runs = new PlantedBug("full acceptors", "only the limit is too low", "VoteLimit.cs")
        {
            Checks = [],
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Clients = 12 },
            Plants = WPaxosBugs.Acceptor(
                (right, context) => Props.Create(() => new SmallAcceptor(right, context, this))),
        };

        foreach (var seed in ExtendedRun.Seeds(usual: 4, extended: 60, () => _mixedRounds >= MinMixedRounds))
        {
            var report = runs.Run(seed)!;

            // Nearly every write waits for a checkpoint, so the deadlines of the liveness check do not apply.
            Assert.True(report.Passed || report.Violation?.Check == CheckNames.Liveness,
                $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            Assert.True(_missingVotes.Count == 0, $"seed {seed}: {_missingVotes.FirstOrDefault()}");
        }

        Assert.InRange(_mixedRounds, MinMixedRounds, int.MaxValue);
    }

    /// <summary>For each proposal, whether the journal has a vote in its ballot or higher, or a later state.</summary>
    private static bool[] FindStored(IJournalStore store, Accepts round)
    {
        var durable = WPaxosJournal.ReadDurableSlots(store).ToLookup(static place => place.Object);
        var logged = JournalLogs.ReadVotes(store).SelectMany(static record => record.Items);
        var votes = WPaxosJournal.ReadVotes(store).Select(static vote => vote.Proposal).Concat(logged)
            .Select(static vote => vote.Place)
            .ToLookup(static place => (place.Object, place.Slot));
        return
        [
            .. round.Proposals.Select(static proposal => proposal.Place).Select(place =>
                votes[(place.Object, place.Slot)].Any(vote => vote.Ballot >= place.Ballot)
                || durable[place.Object].Any(state => state.Slot >= place.Slot)),
        ];
    }

    /// <summary>
    /// Compares the acceptor's answers with its journal. The usual checks believe the votes that an acceptor reports,
    /// so they notice a missing one only if a later phase 1 depends on it.
    /// </summary>
    private sealed class SmallAcceptor(RoleDefinition right, ReplicaContext context, FullAcceptorSwarmTests test)
        : Interposer(right, context)
    {
        private readonly Dictionary<(ReplicaId From, ulong Start, long Round), Accepts> _rounds = [];

        /// <summary>The rounds whose following status has not arrived yet.</summary>
        private readonly Queue<Accepts> _unreported = [];
        private string? _noRoom = "0";

        protected override ReplicaContext Change(ReplicaContext context) =>
            context.WithSettings("snapshot.every-bytes = 60").Sending(CheckAnswer) with { HeapBytes = 1 };

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case Accepts round:
                    _rounds[(round.From, round.Start, round.Round)] = round;
                    _unreported.Enqueue(round);
                    Pass(round);
                    Role.Tell(StatusQuery.Instance, Self);
                    break;
                case RoleStatus status:
                    OnStatusAfter(_unreported.Dequeue(), status);
                    break;
                case Persisted { Token: Accepts lackedRoom }:
                    var stored = FindStored(Replica.Store, lackedRoom);
                    test._mixedRounds += stored[^1] && stored.Contains(false) ? 1 : 0;
                    break;
                default:
                    Pass(message);
                    break;
            }
        }

        private void OnStatusAfter(Accepts round, RoleStatus status)
        {
            var noRoom = status.Values.First(static pair => pair.Key == "no_room").Value;
            if (noRoom != _noRoom)
            {
                // The journal answers this after it has written the admitted votes.
                Replica.Journal.Tell(new Persist([], round), Self);
                _noRoom = noRoom;
            }
        }

        private IWireMessage CheckAnswer(ReplicaId? to, IWireMessage message)
        {
            if (message is Accepted answer)
            {
                var round = _rounds[(to!.Value, answer.Start, answer.Round)];
                var stored = FindStored(Replica.Store, round);
                test._missingVotes.AddRange(round.Proposals
                    .Where((_, index) => !stored[index] && answer.Refused.All(refused => refused.Index != index))
                    .Select(proposal => $"{Replica.Self} has acknowledged {proposal.Place}, but has not stored it"));
            }

            return message;
        }
    }
}
