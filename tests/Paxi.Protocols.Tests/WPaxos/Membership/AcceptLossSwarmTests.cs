using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Paxi.TestKit.Linearizability;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Zone 3 is cut off link by link, lost and removed, while clients work and survivors crash.</summary>
[Trait("Category", "swarm")]
public sealed class AcceptLossSwarmTests : IDisposable
{
    /// <summary>The highest revision of each key that a client has seen.</summary>
    private readonly Dictionary<string, long> _revisions = [];

    /// <summary>The value that each revision of a key had.</summary>
    private readonly Dictionary<(string Key, long Revision), string> _values = [];

    private readonly List<string> _errors = [];
    private LossCluster _zones = null!;
    private Random _random = null!;
    private bool _isWorking = true;
    private int _commands;

    public static TheoryData<int> Seeds()
    {
        var bounds = Array.ConvertAll(
            (Environment.GetEnvironmentVariable("PAXI_SEEDS") ?? "1..6").Split(".."),
            static bound => int.Parse(bound, CultureInfo.InvariantCulture));
        return [.. Enumerable.Range(bounds[0], bounds[^1] - bounds[0] + 1)];
    }

    public void Dispose() => _zones?.Dispose();

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Only_the_writes_of_the_lost_zone_are_lost(int seed)
    {
        var hasRules = seed % 3 > 0;
        var settings = (hasRules ? LossCluster.Rules : "grid.fz = 0\n")
            + $"snapshot.every-slots = {(seed % 4 < 2 ? 16 : 10_000)}\n" + (seed % 3 == 2 ? "read = leader" : "");
        var options = new ClusterOptions
        {
            Seed = (ulong)seed,
            Network = new NetworkOptions { Loss = 0.01 },
            SupportedLevel = seed % 4 == 1 ? Levels.OneRound : Epoch.LocalReceiptsLevel,
        };
        var zones = _zones = new LossCluster(
            settings, nodes: seed % 2 == 0 ? 3 : 1, options, writesTwoPhaseCommits: seed % 5 == 0);
        var cluster = zones.Cluster;
        _random = cluster.World.Random.Fork("test");
        Array.ForEach([1, 1, 2, 2, 3, 3], WriteAffected);
        Array.ForEach(hasRules ? [1, 2, 3] : Array.Empty<int>(), UseUnaffected);

        // These keys stay in a surviving zone, so they lose nothing, although their prefix is affected.
        zones.Do(1, Own("first"));
        zones.Advance(1);
        var survivors = cluster.Nodes.Where(static node => node.Id.Zone != 3).ToArray();
        foreach (var node in survivors)
        {
            zones.SetCut(true, id => id == node.Id);
            zones.Advance(0.1 * _random.NextDouble());
        }

        var own = zones.Try(1, Own("last") with { Timeout = TimeSpan.FromSeconds(1) }).Outcome;
        zones.Lose();
        RemoveAmongCrashes(survivors);
        var seen = _values.Count;
        zones.Until(() => _values.Count > seen + 50);
        _isWorking = false;
        zones.Advance(3);

        Assert.Empty(_errors);
        Assert.Equal(zones.Read(2, "follow/own-a")!.Text, zones.Read(2, "follow/own-b")!.Text);
        Assert.True(own != Outcome.Done || zones.Read(2, "follow/own-a")!.Text == "last");
        Assert.All(_revisions.ToArray(), last => Assert.True(zones.Put(2, last.Key, "end") > last.Value));
        Assert.Equal(Verdict.Yes, LinearizabilityChecker.Check(cluster.History.ToHistory()).Verdict);
        zones.AssertSound();

        static Transact Own(string value) =>
            new([new Set("follow/own-a", LossCluster.Bytes(value)), new Set("follow/own-b", LossCluster.Bytes(value))]);
    }

    /// <summary>A survivor may crash within a few milliseconds after it enters an epoch or rewrites its keys.</summary>
    private void RemoveAmongCrashes(SimulatedNode[] survivors)
    {
        var (cluster, crashes) = (_zones.Cluster, 0);
        cluster.EpochBegan += (_, _) => MayCrash(survivors[_random.Next(survivors.Length)], limit: 3);
        _zones.Prepares = (id, writes) =>
        {
            MayCrash(cluster.Node(id), limit: 6);
            return writes;
        };
        for (var left = 30; left > 0 && _zones.Generation.LastLoss is null; left--)
        {
            _zones.Send(new RemoveLostZone(3, TimeSpan.FromSeconds(0.5)), survivors[_random.Next(survivors.Length)].Id);
            _zones.Advance(1);
        }

        Assert.NotNull(_zones.Generation.LastLoss);

        void MayCrash(SimulatedNode node, int limit)
        {
            if (crashes < limit && (crashes == 0 || _random.Next(2) == 0))
            {
                crashes++;
                cluster.World.ScheduleOnce(TimeSpan.FromTicks(1L << _random.Next(8, 19)), node.Restart);
            }
        }
    }

    /// <summary>No revision may repeat or fall, even across the loss.</summary>
    private void WriteAffected(int zone)
    {
        var (keys, value) = (Keys(_random.Next(2) == 0 ? "east/" : "follow/"), $"v{++_commands}");
        var floors = Array.ConvertAll(keys, _revisions.GetValueOrDefault);
        var parts = keys.SelectMany(key => new StoreOperation[]
        {
            new Put(key, LossCluster.Bytes(value)), new Scan(KeyRange.Of(key)),
        });
        _zones.ClientIn(zone).SendOutsideHistory(new Conditional([], [.. parts], []), reply =>
        {
            var scans = (reply.Store as ConditionalResult)?.Results.OfType<ScanResult>() ?? [];
            foreach (var (entry, floor) in scans.Select(static scan => scan.Entries[0]).Zip(floors))
            {
                if (entry.ModRevision <= floor || !_values.TryAdd((entry.Key, entry.ModRevision), value))
                {
                    _errors.Add($"{entry.Key} has revision {entry.ModRevision} again, or after {floor}");
                }

                _revisions[entry.Key] = Math.Max(entry.ModRevision, _revisions.GetValueOrDefault(entry.Key));
            }

            Later(() => WriteAffected(zone));
        });
    }

    /// <summary>The simulator checks these commands, and records them in its history.</summary>
    private void UseUnaffected(int zone)
    {
        var keys = Keys(_random.Next(8) switch { 0 => "pair/", < 4 => "west/", _ => "account/" });
        var parts = Array.ConvertAll(keys, KeyCommand (key) =>
            _random.Next(2) == 0 ? new Get(key) : new Set(key, LossCluster.Bytes($"v{++_commands}")));
        Command command = parts is [var only] ? only : new Transact([.. parts]);
        _zones.ClientIn(zone).Send(
            command with { Timeout = TimeSpan.FromSeconds(1) }, _ => Later(() => UseUnaffected(zone)));
    }

    private string[] Keys(string prefix) =>
        [.. Enumerable.Range(0, Math.Max(1, _random.Next(4))).Select(_ => $"{prefix}{_random.Next(8)}").Distinct()];

    private void Later(Action next)
    {
        if (_isWorking)
        {
            _zones.Cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(_random.Next(40)), next);
        }
    }
}
