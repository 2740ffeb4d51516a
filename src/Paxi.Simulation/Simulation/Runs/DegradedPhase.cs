using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Checks the <see cref="LatencyBounds"/> under a lasting fault, which begins while clients work at every replica. Each
/// operation at a healthy replica must end within the failover bound. Then the clients of the other replicas leave, and
/// the median write must be within the steady bound, which includes no timeout.
/// </summary>
internal sealed class DegradedPhase(RunContext run, Degradation fault)
{
    private const int Keys = 3;
    private const int SteadyWrites = 7;

    private readonly SimulatedCluster _cluster = run.Cluster;
    private readonly LatencyBounds _bounds = new(run, fault);
    private readonly SeededRandom _random = new SeededRandom(run.Options.Seed).Fork("degraded phase");

    /// <summary>The clients for which the bounds hold.</summary>
    private readonly List<TimedClient> _boundedClients = [];
    private ImmutableArray<ReplicaId> _affected = [];
    private bool _isLoaded = true;

    private bool FollowersPropose =>
        _cluster is { Protocol: { ProposesAnywhere: true, Promises.OneLog: true }, Leader: not null };

    private bool HasFastPath =>
        _cluster.Protocol.Promises.Order == CommandOrder.Instances || _cluster.Coverage["fast ballots"] > 0;

    /// <summary>A fast quorum needs at most three quarters of the replicas, unless it is set to all of them.</summary>
    private int SparedByFastQuorum =>
        _cluster.Settings.GetString(_cluster.Protocol.Settings.PathOf("fast-quorum"), "") == "all"
            ? 0
            : _cluster.Replicas.Length / 4;

    /// <returns>False if a check has failed.</returns>
    public bool Run()
    {
        foreach (var node in _cluster.Nodes)
        {
            node.Disk.Options = node.Disk.Options with { SkipsEmptySyncs = true };
        }

        _affected = DegradationInjector.Affected(_cluster, fault);
        _boundedClients.AddRange(_cluster.Replicas.Except(_affected).Select(replica => StartClient(replica)));
        _boundedClients.Add(StartClient(null));
        RunFor(_bounds.ElectionTimeout);

        DegradationInjector.Begin(_cluster, fault, _affected, _bounds.Sync, _random.Fork("links"));
        run.Injector.Begun[FaultPlan.Degraded] = 1;
        _cluster.Coverage[$"degraded: {fault.Kind.ToString().ToLowerInvariant()}"]++;
        var others = _affected.Select(replica => StartClient(replica)).ToList();
        RunFor(8 * _bounds.ElectionTimeout);

        _isLoaded = false;
        RunUntil(() => _boundedClients.TrueForAll(client => client.Since is null || IsCutOff(client)));
        others.AddRange(_boundedClients.Where(static client => client.Since is not null));
        others.ForEach(static client => client.Stop());
        if (_cluster.Protocol.Promises.ServesWithQuorum)
        {
            RunFor(_bounds.Settling);
            CheckSteadyWrites();
        }

        _boundedClients.ForEach(static client => client.Stop());
        return !run.IsOver;
    }

    private TimedClient StartClient(ReplicaId? replica)
    {
        // A client of all replicas may try each of them for up to two retry intervals.
        var known = replica is { } only ? [only] : run.Shuffled(_random);
        var bound = _bounds.Failover + (2 * (known.Length - 1) * _bounds.RetryInterval);
        var actor = _cluster.AddClient(
            known, settings => settings with { Timeout = bound, RetryInterval = _bounds.RetryInterval },
            replica?.Zone ?? 1);
        var client = new TimedClient(run, actor, replica, bound);
        ScheduleOperation(client);
        return client;
    }

    private void ScheduleOperation(TimedClient client) => run.World.ScheduleOnce(RandomPause(), () =>
    {
        if (!_isLoaded)
        {
            return;
        }

        var modes = _cluster.Protocol.Promises.ReadModes;
        if (_random.Next(2) == 0)
        {
            client.Write(RandomKey(), () => ScheduleOperation(client));
        }
        else
        {
            client.Read(RandomKey(), modes[_random.Next(modes.Count)], () => ScheduleOperation(client));
        }
    });

    /// <summary>The writes begin at random times, so a cluster that is blocked most of the time fails.</summary>
    private void CheckSteadyWrites()
    {
        var durations = new List<TimeSpan>();
        var needsAffected = WritesMayNeedAffected();
        while (durations.Count < SteadyWrites && !run.IsOver)
        {
            RunFor(RandomPause());
            var clients = _boundedClients.FindAll(HasSteadyBound);
            if (clients.Count == 0)
            {
                _cluster.Coverage["degraded runs without a steady bound"]++;
                return;
            }

            var client = clients[_random.Next(clients.Count)];
            var start = run.World.Now;
            client.Write(RandomKey(), () => durations.Add(run.World.Now - start));
            RunUntil(() => client.Since is null || IsCutOff(client));
            needsAffected |= WritesMayNeedAffected();
            if (client.Since is not null)
            {
                client.Stop();
            }
        }

        durations.Sort();
        var bound = needsAffected ? _bounds.Steady : _bounds.HealthySteady;
        if (bound < _bounds.Steady)
        {
            _cluster.Coverage["steady bounds that ignore slow disks"]++;
        }

        if (!run.IsOver && durations[durations.Count / 2] > bound)
        {
            Fail($"writes at healthy replicas took {string.Join(", ", durations.Select(Text))}; "
                + $"the median may be {Text(bound)}");
        }
    }

    /// <summary>
    /// Whether a write may wait for an affected replica although the healthy ones are a quorum: that replica leads, a
    /// thrifty proposer has chosen it, or it is needed for a fast quorum.
    /// </summary>
    private bool WritesMayNeedAffected() =>
        _cluster.LedLogs.Any(log => _cluster.LeaderOf(log) is { } leader && _affected.Contains(leader))
        || _cluster.Settings.GetBoolean("thrifty")
        || (HasFastPath && _affected.Length > SparedByFastQuorum);

    /// <summary>
    /// A follower that proposes into the leader's log counts the votes itself. If it lacks a link, it may miss a quorum
    /// that the leader sees, and learn its own slots only from heartbeats. Then it has only the failover bound.
    /// </summary>
    private bool HasSteadyBound(TimedClient client) =>
        client is { IsStopped: false, Replica: { } replica } && !IsCutOff(client)
        && (!FollowersPropose || _cluster.Replicas.All(other => AreLinked(replica, other)));

    /// <summary>
    /// A replica passes requests on to the leader, and no other replica relays them. So no bound holds for it while it
    /// lacks a link, in either direction, to a leader that need not be replaced. With one log, that is a leader which
    /// is still connected to a phase-2 quorum. With several logs, it is any leader or owner.
    /// </summary>
    private bool IsCutOff(TimedClient client) =>
        client.Replica is { } replica && _cluster.LedLogs.Any(log =>
            _cluster.LeaderOf(log) is { } leader && !AreLinked(leader, replica)
            && (!_cluster.Protocol.Promises.OneLog || HasQuorum(leader)));

    private bool HasQuorum(ReplicaId leader)
    {
        var quorums = _cluster.Epochs.QuorumsOf(_cluster.Epochs.Newest.Number);
        return quorums.IsPhase2Quorum(quorums.Members
            .Where(member => AreLinked(leader, member))
            .Aggregate(VoteSet.Empty, (votes, member) => votes.With(quorums.IndexOf(member))));
    }

    private bool AreLinked(ReplicaId one, ReplicaId other) =>
        one == other || !(_cluster.Network.Link(one, other).IsCut || _cluster.Network.Link(other, one).IsCut);

    private void RunFor(TimeSpan span)
    {
        var end = run.World.Now + span;
        run.World.ScheduleOnce(span, static () => { });
        RunUntil(() => run.World.Now >= end);
    }

    /// <summary>Runs until the goal is reached, and checks the failover bound meanwhile.</summary>
    private void RunUntil(Func<bool> goal)
    {
        while (!run.IsOver && !goal())
        {
            run.Advance(goal, _bounds.ElectionTimeout / 4);
            foreach (var client in _boundedClients)
            {
                if (IsCutOff(client))
                {
                    _cluster.Coverage["runs with a replica cut off from a leader"] = 1;
                    client.RestartClock();
                }
                else if (run.World.Now - client.Since > client.Bound)
                {
                    Fail($"{client} has not ended within {Text(client.Bound)}");
                }
            }
        }
    }

    private void Fail(string message)
    {
        var cut = from one in _cluster.Replicas
                  from other in _cluster.Replicas
                  where one != other && _cluster.Network.Link(one, other).IsCut
                  select $"{one}>{other}";
        _cluster.Checks.Report(
            SimulationRun.BoundedLatency,
            $"the fault model: {fault}",
            $"{message} (affected: {string.Join(' ', _affected)}; leader: {_cluster.Leader?.ToString() ?? "none"}; "
            + $"cut: {string.Join(' ', cut.DefaultIfEmpty("none"))})");
    }

    private TimeSpan RandomPause() => _bounds.ElectionTimeout * _random.NextDouble();

    private string RandomKey() => string.Create(CultureInfo.InvariantCulture, $"degraded{_random.Next(Keys)}");

    private static string Text(TimeSpan span) =>
        string.Create(CultureInfo.InvariantCulture, $"{span.TotalMilliseconds:0.#} ms");
}
