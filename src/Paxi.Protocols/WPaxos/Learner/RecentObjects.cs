using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Remembers the objects in which slots were executed last, for each owner, so that a peer that has missed some of them
/// need not compare whole tables.
/// </summary>
internal sealed class RecentObjects(ReplicaContext context, LearnerTable table)
{
    /// <summary>The limit for each owner's list, and for an answer.</summary>
    private const int MaxBytes = 1 << 20;

    private readonly Log[] _logs = [.. context.Members.Select(static _ => new Log())];

    public void Add(Place place, TimeSpan now)
    {
        if (context.Quorums.IndexOf(place.Ballot.Owner) is not (>= 0 and var member))
        {
            return;
        }

        var log = _logs[member];
        log.Entries.Enqueue((place.Object, now));
        (log.Bytes, log.LastAt) = (log.Bytes + WPaxosWire.SizeOf(place), now);
        while (log.Bytes > MaxBytes)
        {
            (var key, log.ForgottenUpTo) = log.Entries.Dequeue();
            log.Bytes -= WPaxosWire.SizeOf(place with { Object = key });
        }
    }

    /// <summary>The journal does not say when its slots were executed, so no list of that time is complete.</summary>
    public void OnLoaded(TimeSpan now) => Array.ForEach(_logs, log => (log.LastAt, log.ForgottenUpTo) = (now, now));

    public RecentSlots Answer(RecentRequest request, TimeSpan now)
    {
        var since = now - TimeSpan.FromMilliseconds(request.Milliseconds);
        var logs = _logs.Where((log, member) => request.Owners.Contains(member) && log.LastAt >= since).ToList();
        var places = logs.SelectMany(static log => log.Entries).Where(entry => entry.At >= since)
            .Select(static entry => entry.Object).Distinct().Select(table.Find)
            .Where(static place => place.Slot > 0).ToList();
        var count = WPaxosWire.CountFitting(places, 0, places.Count, MaxBytes, WPaxosWire.SizeOf);
        var isComplete = count == places.Count && logs.TrueForAll(log => log.ForgottenUpTo < since);
        return new RecentSlots(context.Self, request.Number, isComplete, places[..count]);
    }

    private sealed class Log
    {
        public Queue<(ObjectKey Object, TimeSpan At)> Entries { get; } = new();

        public int Bytes { get; set; }

        public TimeSpan LastAt { get; set; } = TimeSpan.MinValue;

        public TimeSpan ForgottenUpTo { get; set; } = TimeSpan.MinValue;
    }
}
