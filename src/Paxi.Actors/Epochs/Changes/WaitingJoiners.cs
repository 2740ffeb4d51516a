using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>
/// A joining replica's own request for a vote. Unlike an operator's <see cref="ChangeMembers"/>, it is granted only if
/// it keeps the fault tolerance. The sender gets a <see cref="ChangeEnded"/>.
/// </summary>
/// <param name="Newcomers">The replicas that must become voters together.</param>
internal sealed record JoinRequest(IReadOnlyList<ReplicaId> Newcomers) : INoSerializationVerificationNeeded;

/// <summary>
/// Defers a join that would lower the fault tolerance, and adds the waiting replicas in one change when enough of them
/// have asked. Each of them repeats its request at one voter after the other, so nothing needs to be stored.
/// </summary>
/// <param name="quorumsOf">The protocol's quorums for a set of voters.</param>
internal sealed class WaitingJoiners(
    IEpochHost host, IEpochState state, EpochOptions options, Func<ImmutableArray<ReplicaId>, QuorumSystem> quorumsOf,
    EpochPeers peers, MembershipChanger changer)
{
    /// <summary>A replica without a vote sends a heartbeat in every interval, and may miss this many.</summary>
    private const int SilentIntervals = 6;

    /// <summary>In this time, a joining replica asks every voter of the largest cluster.</summary>
    private static readonly TimeSpan s_requestLifetime = TimeSpan.FromMinutes(2);

    private readonly SortedDictionary<ReplicaId, Request> _requests = [];

    /// <summary>Says who waits and why; null if nobody does.</summary>
    public string? Report =>
        _requests.Where(entry => IsValid(entry.Value) && IsHeard(entry.Key)).Select(static entry => entry.Value)
            .GroupBy(static request => request.Newcomers[0].Zone)
            .Select(static zone => zone.MaxBy(static request => request.At)!.Reason).ToArray() is [_, ..] reasons
            ? string.Join("; ", reasons)
            : null;

    /// <param name="reply">Is called once, with the outcome.</param>
    /// <returns>Whether a membership change has begun.</returns>
    public bool OnRequest(JoinRequest request, Action<ChangeEnded> reply)
    {
        var epoch = state.Current;
        var tolerance = new JoinTolerance(epoch, quorumsOf);
        ReplicaId[] newcomers = [.. request.Newcomers.Except(epoch.Voters)];
        var canBegin = state.IsVoter && !epoch.IsJoint && !changer.IsActive;
        if (!canBegin || tolerance.Explain(newcomers) is not { } reason)
        {
            return changer.TryBegin(new ChangeMembers(newcomers, []), reply);
        }

        var groups = GroupsWith(newcomers).ToList();
        if (groups.Find(tolerance.IsKeptBy) is { } enough)
        {
            return changer.TryBegin(new ChangeMembers(enough, []), reply);
        }

        reason = tolerance.Explain(groups[0]) ?? reason;
        Remember(new Request(newcomers, epoch.QuorumsNumber, host.Now, reason));
        reply(ChangeEnded.Refused(epoch, reason));
        return false;
    }

    /// <summary>
    /// The newcomers with the waiting replicas of their zones, and then with those of one more zone after the other.
    /// The largest zones come first, because the small ones lower the fault tolerance.
    /// </summary>
    private IEnumerable<ReplicaId[]> GroupsWith(ReplicaId[] newcomers)
    {
        var zones = _requests.Where(entry => IsValid(entry.Value) && Array.TrueForAll(entry.Value.Newcomers, IsHeard))
            .ToLookup(static entry => entry.Key.Zone, static entry => entry.Value.Newcomers);
        ushort[] own = [.. newcomers.Select(static newcomer => newcomer.Zone).Distinct()];
        ReplicaId[] group = [.. newcomers.Union(own.SelectMany(zone => zones[zone]).SelectMany(static ids => ids))];
        yield return group;

        var others = zones.ExceptBy(own, static zone => zone.Key).OrderByDescending(static zone => zone.Count());
        foreach (var other in others)
        {
            group = [.. group.Union(other.SelectMany(static ids => ids))];
            yield return group;
        }
    }

    private void Remember(Request request)
    {
        foreach (var (id, _) in _requests.Where(entry => !IsValid(entry.Value)).ToList())
        {
            _requests.Remove(id);
        }

        foreach (var id in request.Newcomers)
        {
            if (_requests.Count < VoteSet.MaxMembers || _requests.ContainsKey(id))
            {
                _requests[id] = request;
            }
        }
    }

    /// <summary>A request ends with each change of the voters, so that it cannot bring back a removed one.</summary>
    private bool IsValid(Request request) =>
        request.QuorumsNumber == state.Current.QuorumsNumber && host.Now - request.At < s_requestLifetime;

    private bool IsHeard(ReplicaId id) =>
        peers.IsHeardSince(id, host.Now - (SilentIntervals * options.HeartbeatInterval));

    private sealed record Request(ReplicaId[] Newcomers, long QuorumsNumber, TimeSpan At, string Reason);
}
