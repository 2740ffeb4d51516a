using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A participant in one sweep, the two-phase commit that erases dead keys (SweepMessages.cs). It freezes (stops
/// serving) the candidate keys, and then seals their list, which is its durable vote to commit. Each step passes
/// through the roles and then the journal.
/// <code>
/// Answered → Freezing   the next step arrives
/// Freezing → Storing    the learner reports what the roles have frozen
/// Storing  → Answered   that is durable; for the seal, the leases of absent voters have ended too
/// Restarted             the seal was found in the journal, and no further step is taken
/// </code>
/// </summary>
/// <param name="self">The sweeper, which passes on the answers of the learner and the journal.</param>
internal sealed class SweepVoter(ReplicaContext context, IActorRef self, ulong id)
{
    private readonly Dictionary<ulong, long> _sessions = [];
    private State _state = new Restarted();

    public ulong Id => id;

    /// <summary>The replica that coordinates the sweep; null after a restart.</summary>
    public ReplicaId? Driver => (_state as InStep)?.Step.From;

    public bool HasFrozenKeys => _state is not InStep { Step.Number: 0 };

    public bool IsSealed => _state is Restarted or InStep { Step.Seals: true };

    /// <summary>When the driver was last heard.</summary>
    public TimeSpan HeardAt { get; set; }

    /// <summary>Until then, an absent voter may read the agreed keys under a lease of this voter.</summary>
    public TimeSpan LeasesEndAt { get; private set; }

    /// <summary>The generation that erases the keys on which the voters have agreed so far.</summary>
    public KeyGeneration Next { get; private set; } = context.Epoch.Generation with
    {
        Number = context.Epoch.Generation.Number + 1,
        SweptEpoch = context.Epoch.Number + 1,
        SweepId = id,
    };

    /// <summary>Joins the sweep whose first step this is.</summary>
    public static SweepVoter Join(ReplicaContext context, IActorRef self, SweepStep first, TimeSpan now) =>
        new(context, self, first.Sweep)
        {
            _state = new Answered(first, Frozen: null, new SweepAnswer(context.Self, first.Sweep, 0, [])),
            HeardAt = now,
        };

    public void OnStep(SweepStep step, VoteSet absent)
    {
        if (_state is not Answered(var last, var frozen, var answer))
        {
            return;
        }

        if (step.Number == last.Number)
        {
            context.Links.Send(step.From, answer);
        }

        // Only the next step is taken, and only if it omits every key that is not frozen here. A voter that has
        // restarted and received duplicates of the steps may have frozen fewer keys than it first reported.
        if (IsSealed || step.Number != last.Number + 1 || answer.Staying.Except(step.Staying).Any())
        {
            return;
        }

        var staying = step.Staying.ToHashSet();
        var keys = last.Candidates.Index().ToLookup(key => staying.Contains(key.Index), static key => key.Item.Object);
        if (frozen is not null)
        {
            LeasesEndAt = frozen.LeasesEndAt;
            RecordAgreedKeys(last.Number, [.. keys[false].Select(key => frozen.Keys[key])]);
        }
        else if (step.Seals)
        {
            // Absent voters follow the history list by list, so a sweep without keys needs an empty one.
            RecordAgreedKeys(last.Number, []);
        }

        _state = new Freezing(step);
        FrozenLog[] logs = [.. step.Candidates.Select(static place => new FrozenLog(place.Object, 0, place.Slot))];
        TellRouter(new Freeze(step, step.Seals ? FreezeKind.Seal : FreezeKind.Add, [.. keys[true]], logs)
        {
            Absent = absent,
            Deleter = step.Deletes ? step.From : null,
        });
    }

    /// <param name="erased">The sessions of all earlier sweeps.</param>
    public void OnFrozen(Frozen frozen, ErasedSessions erased, int maxSessions)
    {
        if (_state is Freezing(var step) && ReferenceEquals(frozen.Token, step))
        {
            _state = new Storing(step, frozen);
            var next = step switch
            {
                { Seals: false } => null,
                { Retired.Count: > 0 } => erased.WithRetired(step.Retired, maxSessions),
                _ => erased.With(_sessions, frozen.Active, Next.SweptEpoch, maxSessions),
            };
            Persist(next is null ? [] : SweepJournal.Sealed(context.Epoch, id, next), frozen);
        }
    }

    /// <summary>Call this no earlier than <see cref="LeasesEndAt"/>.</summary>
    public void OnPersisted(Frozen frozen)
    {
        if (_state is Storing(var step, var stored) && ReferenceEquals(frozen, stored))
        {
            var staying = step.Candidates.Index().Where(key => !frozen.Keys.ContainsKey(key.Item.Object));
            var answer = new SweepAnswer(context.Self, id, step.Number, [.. staying.Select(static key => key.Index)]);
            _state = new Answered(step, frozen, answer);
            context.Links.Send(step.From, answer);
        }
    }

    /// <summary>Thaws all keys. After the seal, this is allowed only if the driver has cancelled the sweep.</summary>
    public void Leave()
    {
        if (HasFrozenKeys)
        {
            Persist(SweepJournal.Discarded(), this);
            TellRouter(new Freeze(this, FreezeKind.ThawAll, [], []));
        }
    }

    private void RecordAgreedKeys(int step, List<(FrozenLog Log, ObjectRemains Remains)> keys)
    {
        var (revision, fence) = (Next.RevisionFloor, Next.FenceFloor);

        // Only a higher floor shows a FirstPutGuard that a key below the floor may have been erased.
        if (keys.Exists(static key => key.Remains.Revision > 0))
        {
            revision++;
        }

        foreach (var (_, remains) in keys)
        {
            (revision, fence) = (Math.Max(revision, remains.Revision), Math.Max(fence, remains.Fence));
            AddSessions(remains.Sessions);
        }

        Next = Next with { RevisionFloor = revision, FenceFloor = fence };
        Persist([SweepJournal.Listed(step, keys.Select(static key => key.Log))], this);
    }

    private void AddSessions(IReadOnlyList<KeyValuePair<ulong, long>> sessions)
    {
        foreach (var (session, sequence) in sessions)
        {
            _sessions[session] = Math.Max(sequence, _sessions.GetValueOrDefault(session));
        }
    }

    private void Persist(JournalWrite[] writes, object token) => context.Journal.Tell(new Persist(writes, token), self);

    private void TellRouter(Freeze freeze) => context.Role(WPaxosRoles.Owners).Tell(freeze, self);

    private abstract record State;

    private sealed record Restarted : State;

    private abstract record InStep(SweepStep Step) : State;

    private sealed record Freezing(SweepStep Step) : InStep(Step);

    private sealed record Storing(SweepStep Step, Frozen Frozen) : InStep(Step);

    /// <param name="Frozen">Null in the first step.</param>
    private sealed record Answered(SweepStep Step, Frozen? Frozen, SweepAnswer Answer) : InStep(Step);
}
