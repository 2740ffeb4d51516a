using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.Abd;

/// <summary>
/// Removes the tombstones of deleted objects from all members, once no earlier version of those objects can be stored
/// any more. It ensures that by advancing the members' "generation" counter, which makes them refuse old versions.
/// <c>AbdMessages.cs</c> has the safety argument. All members must answer each step.
/// <code>
/// Idle          --timer, and there are tombstones--> Replicating
/// Replicating   --all have stored them; g is their latest generation--> Advancing to g + 1, then to g + 2
/// Advancing     --all are in g + 2; send Forget--> Idle
/// any state     --a step is refused or times out, or another replica collects--> Idle
/// </code>
/// </summary>
internal sealed class TombstoneCollector(
    ReplicaContext context, AbdOptions options, RegisterTable table, RoundTable rounds, IWithTimers role,
    ITimeProvider clock)
{
    /// <summary>Steps are at least this many round trips apart, so that writes over slow links can finish.</summary>
    private const int MinRoundTrips = 4;

    /// <summary>A member refuses a version only when it is this many generations further.</summary>
    private const int GenerationsToAdvance = 2;

    private const int MaxPerMessage = 8_192;

    private readonly Random _random = context.Random(AbdProtocol.Registers);

    /// <summary>The time between steps. It is never below the configured interval.</summary>
    private TimeSpan _pause = options.ForgetInterval;

    /// <summary>Null while idle.</summary>
    private State? _state;

    /// <summary>
    /// Becomes idle for longer than a step of another replica takes. The time is random, so that one replica starts
    /// first and spares the others the work.
    /// </summary>
    public void Postpone()
    {
        _state = null;
        if (!context.Epoch.IsJoint && context.Quorums.IndexOf(context.Self) >= 0)
        {
            StepAfter((2 + (2 * _random.NextDouble())) * _pause);
        }
    }

    public void Step()
    {
        switch (_state)
        {
            case null when table.Generation == 0 || table.DeletedCount == 0:
                Postpone();
                break;
            case null:
                Replicate(new Replicating([.. table.Deleted]));
                break;
            case Replicating { IsAllSent: false } replicating:
                Replicate(replicating);
                break;
            case Replicating done:
                Advance(new Advancing(done.Tombstones, done.LatestGeneration, steps: 1));
                break;
            case Advancing { Steps: < GenerationsToAdvance } done:
                Advance(new Advancing(done.Tombstones, done.From, done.Steps + 1));
                break;
            case Advancing done:
                SendForget(done.Tombstones);
                Postpone();
                break;
        }
    }

    /// <param name="generation">The generation of the member that answers.</param>
    public void OnAnswer(StepRound round, long generation)
    {
        if (round.State != _state)
        {
            rounds.End(round);
            return;
        }

        if (round.Question is Store store && Generations.IsRefused(store.Generation, generation))
        {
            rounds.End(round);
            Postpone();
            return;
        }

        if (_state is Replicating replicating)
        {
            replicating.LatestGeneration = Math.Max(replicating.LatestGeneration, generation);
        }

        if (round.RoundTrip == TimeSpan.Zero && context.Quorums.IsPhase1Quorum(round.Answered))
        {
            round.RoundTrip = clock.MonotonicClock - round.BeganAt;
        }

        if (round.Answered.Count == context.Members.Length)
        {
            rounds.End(round);
            var pause = MinRoundTrips * round.RoundTrip;
            _pause = pause > options.ForgetInterval ? pause : options.ForgetInterval;
            StepAfter(_state is Replicating { IsAllSent: false } ? TimeSpan.Zero : _pause);
        }
    }

    public void OnTimeout(StepRound round)
    {
        if (round.State == _state)
        {
            Postpone();
        }
    }

    private void Replicate(Replicating state)
    {
        var chunk = Chunk(state.Tombstones, state.Sent);
        state.Sent += chunk.Length;
        AskAll(state, new Store(context.Self, rounds.Next(), table.Generation, chunk));
    }

    private void Advance(Advancing state) =>
        AskAll(state, new Ask(context.Self, rounds.Next(), state.From + state.Steps, []));

    private void AskAll(State state, AbdMessage question)
    {
        _state = state;
        rounds.Begin(new StepRound(question, state, clock.MonotonicClock));
    }

    private void SendForget(Register[] tombstones)
    {
        for (var sent = 0; Chunk(tombstones, sent) is { Length: > 0 } chunk; sent += chunk.Length)
        {
            var forget = new Forget(context.Self, 0, table.Generation, chunk);
            context.Links.Broadcast(forget);
            context.Links.Send(context.Self, forget);
        }
    }

    /// <summary>The tombstones from an index on that fit one message.</summary>
    private Register[] Chunk(Register[] tombstones, int first)
    {
        var (end, bytes) = (first, 0L);
        while (end < tombstones.Length && end - first < MaxPerMessage && bytes < options.MaxBatchBytes)
        {
            bytes += tombstones[end++].Size;
        }

        return tombstones[first..end];
    }

    private void StepAfter(TimeSpan delay) =>
        role.Timers.StartSingleTimer(ForgetDue.Instance, ForgetDue.Instance, delay);

    public sealed record ForgetDue : INoSerializationVerificationNeeded
    {
        public static readonly ForgetDue Instance = new();
    }

    /// <summary>The question of one step. Its answers count only while the collector is in the same state.</summary>
    public sealed class StepRound(AbdMessage question, State state, TimeSpan beganAt) : Round(question.Round, question)
    {
        public State State => state;

        public TimeSpan BeganAt => beganAt;

        /// <summary>The time that a quorum took to answer; zero until it has.</summary>
        public TimeSpan RoundTrip { get; set; }
    }

    public abstract class State(Register[] tombstones)
    {
        /// <summary>The deletions that this replica held when it left the idle state.</summary>
        public Register[] Tombstones => tombstones;
    }

    private sealed class Replicating(Register[] tombstones) : State(tombstones)
    {
        /// <summary>How many tombstones have been sent. All but the last chunk are stored at every member.</summary>
        public int Sent { get; set; }

        public bool IsAllSent => Sent == Tombstones.Length;

        /// <summary>The latest generation in which a member has acknowledged a chunk.</summary>
        public long LatestGeneration { get; set; }
    }

    /// <summary>The members are asked to enter the generation that is so many steps after <c>from</c>.</summary>
    private sealed class Advancing(Register[] tombstones, long from, int steps) : State(tombstones)
    {
        public long From => from;

        public int Steps => steps;
    }
}
