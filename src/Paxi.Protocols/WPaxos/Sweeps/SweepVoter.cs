using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;

namespace Paxi.Protocols.WPaxos.Sweeps;

/// <summary>A voter's part in one sweep. Each step passes through the roles and then the journal.</summary>
/// <param name="self">The sweeper, which passes on the answers of the learner and the journal.</param>
internal sealed class SweepVoter(ReplicaContext context, IActorRef self, ulong id)
{
    private readonly Dictionary<ulong, long> _sessions = [];

    /// <summary>The last step that has begun. Null after a restart, when no further step is taken.</summary>
    private SweepStep? _step;

    /// <summary>What the roles have frozen in that step.</summary>
    private Frozen? _frozen;

    /// <summary>Null until that step is durable.</summary>
    private SweepAnswer? _answer;

    public ulong Id => id;

    public ReplicaId? Driver => _step?.From;

    public bool HasFrozenKeys => _step is not { Number: 0 };

    /// <summary>A voter without a step has found its seal in the journal.</summary>
    public bool IsSealed => _step?.Seals ?? true;

    /// <summary>When the driver was last heard.</summary>
    public TimeSpan HeardAt { get; set; }

    /// <summary>The generation that erases the keys on which the voters have agreed so far.</summary>
    public KeyGeneration Next { get; private set; } = context.Epoch.Generation with
    {
        Number = context.Epoch.Generation.Number + 1,
        SweptEpoch = context.Epoch.Number + 1,
    };

    /// <summary>Joins the sweep whose first step this is.</summary>
    public static SweepVoter Join(ReplicaContext context, IActorRef self, SweepStep first) =>
        new(context, self, first.Sweep) { _step = first, _answer = new(context.Self, first.Sweep, 0, []) };

    public void OnStep(SweepStep step)
    {
        if (step.Number == _answer?.Number)
        {
            context.Links.Send(step.From, _answer);
        }

        // A voter that has restarted and got copies of the steps may have frozen less than it once reported.
        if (IsSealed || _answer is null || step.Number != _answer.Number + 1
            || _answer.Staying.Except(step.Staying).Any())
        {
            return;
        }

        var staying = step.Staying.ToHashSet();
        var keys = _step!.Candidates.Index()
            .ToLookup(key => staying.Contains(key.Index), static key => key.Item.Object);
        if (_frozen is { } frozen)
        {
            Agree([.. keys[false].Select(key => frozen.Keys[key])]);
        }

        (_step, _frozen, _answer) = (step, null, null);
        TellRouter(new Freeze(
            step, step.Seals ? FreezeKind.Seal : FreezeKind.Add, [.. keys[true]],
            [.. step.Candidates.Select(static place => new FrozenLog(place.Object, 0, place.Slot))]));
    }

    /// <param name="erased">The sessions of all earlier sweeps.</param>
    public void OnFrozen(Frozen frozen, ErasedSessions erased, int maxSessions)
    {
        if (ReferenceEquals(frozen.Token, _step))
        {
            _frozen = frozen;
            var next = IsSealed ? erased.With(_sessions, frozen.Active, Next.SweptEpoch, maxSessions) : null;
            Persist(next is null ? [] : SweepJournal.Sealed(context.Epoch, id, next), frozen);
        }
    }

    public void OnPersisted(Frozen frozen)
    {
        if (ReferenceEquals(frozen, _frozen) && _step is { } step)
        {
            var staying = step.Candidates.Index().Where(key => !frozen.Keys.ContainsKey(key.Item.Object));
            _answer = new SweepAnswer(context.Self, id, step.Number, [.. staying.Select(static key => key.Index)]);
            context.Links.Send(step.From, _answer);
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

    private void Agree(List<(FrozenLog Log, ObjectRemains Remains)> keys)
    {
        var (revision, fence) = (Next.RevisionFloor, Next.FenceFloor);
        foreach (var (_, remains) in keys)
        {
            (revision, fence) = (Math.Max(revision, remains.Revision), Math.Max(fence, remains.Fence));
            foreach (var (session, sequence) in remains.Sessions)
            {
                _sessions[session] = Math.Max(sequence, _sessions.GetValueOrDefault(session));
            }
        }

        Next = Next with { RevisionFloor = revision, FenceFloor = fence };
        Persist([SweepJournal.Listed(_step!.Number, keys.Select(static key => key.Log))], this);
    }

    private void Persist(JournalWrite[] writes, object token) => context.Journal.Tell(new Persist(writes, token), self);

    private void TellRouter(Freeze freeze) => context.Role(WPaxosRoles.Owners).Tell(freeze, self);
}
