using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Remembers the objects in which slots were executed last, for each owner, so that a peer that has missed some of them
/// need not compare whole tables.
/// </summary>
internal sealed class RecentObjects(ReplicaContext context, WPaxosOptions options, LearnerTable table)
{
    /// <summary>The limit for each owner's list, and for an answer.</summary>
    private const int MaxBytes = 1 << 20;

    /// <summary>A peer may fall silent again before its request is answered.</summary>
    private const int MaxSilences = 4;

    private readonly Log[] _logs = [.. context.Members.Select(static _ => new Log())];

    /// <summary>The last periods in which each peer was silent, with the newest first.</summary>
    private readonly Dictionary<ReplicaId, List<(TimeSpan From, TimeSpan To)>> _silences = [];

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

    public void OnSilent(IReadOnlyList<(ReplicaId Id, TimeSpan HeardAt)> peers, TimeSpan now)
    {
        foreach (var (id, heardAt) in peers)
        {
            if (!_silences.TryGetValue(id, out var silences))
            {
                _silences[id] = silences = [];
            }

            var from = heardAt - options.AnnouncementTransit;
            silences.RemoveAll(silence => silence.From == from);
            silences.Insert(0, (from, now));
            if (silences.Count > MaxSilences)
            {
                silences.RemoveAt(MaxSilences);
            }
        }
    }

    public RecentSlots Answer(RecentRequest request, TimeSpan now)
    {
        var since = StartOfGap(request, now);
        var logs = _logs.Where((log, member) => request.Owners.Contains(member) && log.LastAt >= since).ToList();
        var places = logs.SelectMany(static log => log.Entries).Where(entry => entry.At >= since)
            .Select(static entry => entry.Object).Distinct().Select(table.Find)
            .Where(static place => place.Slot > 0).ToList();
        var count = WPaxosWire.CountFitting(places, 0, places.Count, MaxBytes, WPaxosWire.SizeOf);
        var isComplete = count == places.Count && logs.TrueForAll(log => log.ForgottenUpTo < since);
        return new RecentSlots(context.Self, request.Number, isComplete, places[..count]);
    }

    /// <summary>
    /// The requester has measured the gap with its own clock, which stands still while its machine is suspended. This
    /// replica saw that time as a silence, so a gap that seems to begin in one is extended by its length.
    /// </summary>
    private TimeSpan StartOfGap(RecentRequest request, TimeSpan now)
    {
        var since = now - TimeSpan.FromMilliseconds(request.Milliseconds);
        foreach (var (from, to) in _silences.GetValueOrDefault(request.From) ?? [])
        {
            if (since > from && since <= to)
            {
                since -= to - from;
            }
        }

        return since;
    }

    private sealed class Log
    {
        public Queue<(ObjectKey Object, TimeSpan At)> Entries { get; } = new();

        public int Bytes { get; set; }

        public TimeSpan LastAt { get; set; } = TimeSpan.MinValue;

        public TimeSpan ForgottenUpTo { get; set; } = TimeSpan.MinValue;
    }
}
