using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Messages;

namespace Paxi.Protocols.WPaxos.Sweeps;

/// <summary>Leads all voters through the steps of one sweep.</summary>
/// <param name="keys">The candidates, each listed once.</param>
/// <param name="minBytes">What the sweep must free to be worth its pause.</param>
internal sealed class SweepDriver(
    ReplicaContext context, ulong id, IReadOnlyList<DeadKey> keys, long minBytes, TimeSpan began)
{
    private const int MaxStepKeys = 8192;
    private const int MaxStepBytes = 512 << 10;

    private readonly SortedSet<int> _staying = [];
    private readonly List<ObjectKey> _agreed = [];
    private SweepStep _step = new(context.Self, id, 0, [], []);
    private int _firstOfStep;
    private long _agreedBytes;
    private TimeSpan _repeatAt = began;

    public enum Progress
    {
        Running,
        TooFewKeys,
        Sealed,
    }

    /// <summary>The voters that have not answered the current step.</summary>
    public VoteSet Silent { get; private set; } = VoteSet.All(context.Members.Length);

    public TimeSpan StepBegan { get; private set; } = began;

    /// <summary>The keys that every voter has frozen.</summary>
    public IReadOnlyList<ObjectKey> Agreed => _agreed;

    /// <summary>Sends the current step, with growing pauses, so that copies do not pile up on a slow link.</summary>
    public void SendIfDue(TimeSpan now, TimeSpan interval)
    {
        if (now < _repeatAt)
        {
            return;
        }

        _repeatAt = now + interval + ((now - StepBegan) / 2);
        foreach (var member in Silent)
        {
            context.Links.Send(context.Members[member], _step);
        }
    }

    public Progress OnAnswer(SweepAnswer answer, TimeSpan now)
    {
        var member = context.Quorums.IndexOf(answer.From);
        if (answer.Sweep != id || answer.Number != _step.Number || !Silent.Contains(member))
        {
            return Progress.Running;
        }

        Silent = Silent.Without(member);
        _staying.UnionWith(answer.Staying);
        return !Silent.IsEmpty ? Progress.Running : _step.Seals ? Progress.Sealed : BeginNextStep(now);
    }

    public void Cancel()
    {
        foreach (var member in context.Members)
        {
            context.Links.Send(member, new SweepCancelled(context.Self, id, Silent));
        }
    }

    private static Place PlaceOf(DeadKey key) => new(key.Key, default, key.Slot);

    private Progress BeginNextStep(TimeSpan now)
    {
        foreach (var index in Enumerable.Range(0, _step.Candidates.Count).Except(_staying))
        {
            _agreed.Add(keys[_firstOfStep + index].Key);
            _agreedBytes += keys[_firstOfStep + index].Bytes;
        }

        _firstOfStep += _step.Candidates.Count;
        var count = WPaxosWire.CountFitting(
            keys, _firstOfStep, MaxStepKeys, MaxStepBytes, static key => WPaxosWire.SizeOf(PlaceOf(key)));
        if (count == 0 && _agreedBytes < minBytes)
        {
            return Progress.TooFewKeys;
        }

        Place[] candidates = [.. Enumerable.Range(_firstOfStep, count).Select(index => PlaceOf(keys[index]))];
        _step = new SweepStep(context.Self, id, _step.Number + 1, [.. _staying], candidates);
        _staying.Clear();
        (Silent, StepBegan, _repeatAt) = (VoteSet.All(context.Members.Length), now, now);
        return Progress.Running;
    }
}
