using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Drops the excess old versions of keys that are no longer written, for a protocol that promises
/// <see cref="ProtocolPromises.LimitsVersions"/>. It passes over all keys in small steps, and has the gateway propose a
/// trim for those that this replica owns. The keys of a replica that is down wait for it unless the store is nearly
/// full, because a trim would transfer their ownership.
/// </summary>
/// <param name="context">The context of the role that executes commands.</param>
/// <param name="lastSlot">Returns a key's last executed slot, and the replica that proposed it.</param>
internal sealed class KeyTrimmer(ReplicaContext context, Func<ObjectKey, (long Slot, ReplicaId Owner)> lastSlot)
{
    private const int MaxVisitsPerStep = 4096;
    private const int MaxTrimsPerStep = 256;

    /// <summary>After this time, a step no longer waits for the trims of the previous one.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The pause after a pass that found nothing. Passes continue while an operator's limit applies, because a replica
    /// that lags may still propose writes with an earlier limit.
    /// </summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);

    private readonly KeyValueStore? _store = IWrappedMachine.StoreWithin(context.OwnStateMachine);
    private readonly int _maxTrims = Math.Min(MaxTrimsPerStep, context.Settings.GetInt("sessions.max-outstanding") - 1);
    private (ObjectKey Key, long Slot)[] _proposed = [];
    private TimeSpan _proposedAt;

    /// <summary>Takes the next step if one is needed. Call it periodically once the replica has caught up.</summary>
    /// <param name="now">The monotonic clock of the actor system.</param>
    /// <param name="reached">The members with which this replica exchanges messages, including itself.</param>
    public void Step(TimeSpan now, VoteSet reached)
    {
        if (_store is null || context.StoreMonitor is not { AllowsWriteLimits: true } monitor)
        {
            return;
        }

        if (now < _proposedAt + Timeout && _proposed.Any(trim => lastSlot(trim.Key).Slot == trim.Slot))
        {
            return;
        }

        var budget = monitor.VersionBudget;
        var pass = monitor.TrimPass is { } current && current.Limits == budget.Limits ? current : new(budget.Limits);
        monitor.TrimPass = pass;
        if (budget.IsExceeded)
        {
            // Versions that are too small to trim can exceed the budget permanently.
            _store.KeyRetention.Reached = now < pass.DueAt && !pass.HasFoundExcess ? budget.Limits : null;
        }
        else if (budget.Limits.MaxVersions is null || now < pass.DueAt)
        {
            _store.KeyRetention.Reached = budget.Limits;
            return;
        }

        var takesOver = budget.IsExceeded && monitor.IsNearlyFull && context.Quorums.IsPhase1Quorum(reached);
        ReplicaId[] proposers =
            [.. context.Members.Where(member => !takesOver || reached.Contains(context.Quorums.IndexOf(member)))];
        var trims = CollectTrims(pass, budget, _store, proposers);
        if (pass.From is null)
        {
            monitor.TrimPass = new(budget.Limits) { DueAt = pass.HasFoundExcess ? now : now + CheckInterval };
        }

        _proposed = [.. trims.Select(trim => (trim.Key, lastSlot(trim.Key).Slot))];
        _proposedAt = now;
        if (trims.Count > 0)
        {
            context.Role(KernelRoles.Gateway).Tell(new TrimsWanted(trims), ActorRefs.NoSender);
        }
    }

    /// <summary>One member stands in for an absent owner. It takes the key over, or forwards the trim.</summary>
    private static ReplicaId ProposerFor(ReplicaId owner, ReplicaId[] proposers) => proposers.Contains(owner)
        ? owner
        : proposers.FirstOrDefault(member => member.Zone == owner.Zone, proposers[0]);

    private List<TrimKey> CollectTrims(TrimPass pass, VersionBudget budget, KeyValueStore store, ReplicaId[] proposers)
    {
        // All voters trim at the same time, so each frees only its part of the excess in one step.
        var bytesToFree = budget.IsExceeded ? (budget.ExcessBytes / context.Members.Length) + 1 : 0;
        var range = pass.From is { } from ? new KeyRange(from.Bytes, KeyRange.All.End) : KeyRange.All;
        var trims = new List<TrimKey>();
        var visits = 0;
        foreach (var key in store.Keys(range))
        {
            if (visits++ == MaxVisitsPerStep || trims.Count >= Math.Max(1, _maxTrims)
                || (budget.IsExceeded && bytesToFree <= 0))
            {
                pass.From = key;
                return trims;
            }

            var versions = store.VersionsOf(key);
            var limit = budget.ForTrim(versions.OldSize);
            pass.HasFoundExcess |= versions.Count > limit;
            if (versions.Count > limit && ProposerFor(lastSlot(key).Owner, proposers) == context.Self)
            {
                trims.Add(new TrimKey(key, limit.Value));
                bytesToFree -= versions.OldSize;
            }
        }

        pass.From = null;
        return trims;
    }
}

/// <summary>The progress of a <see cref="KeyTrimmer"/>. It outlives epochs, which can change often.</summary>
internal sealed class TrimPass(KeyRetentionLimits limits)
{
    public KeyRetentionLimits Limits => limits;

    public TimeSpan DueAt { get; init; }

    /// <summary>The next key to visit; null at the start and at the end.</summary>
    public ObjectKey? From { get; set; }

    /// <summary>Whether a key of any owner needed a trim.</summary>
    public bool HasFoundExcess { get; set; }
}

/// <summary>Asks the gateway to propose these commands once.</summary>
internal sealed record TrimsWanted(IReadOnlyList<TrimKey> Trims)
    : IAdmissionMessage, INoSerializationVerificationNeeded;
