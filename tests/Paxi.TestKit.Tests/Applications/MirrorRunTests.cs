using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Integrations.Tests;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Applications;

/// <summary>Each zone mirrors a prefix and writes to it, while replicas restart and zones are cut off.</summary>
public sealed class MirrorRunTests : ApplicationSpec
{
    private const string Prefix = "jobs/";

    private readonly Dictionary<int, MirrorSnapshot> _latest = [];
    private readonly HashSet<MirrorState> _states = [];
    private bool _isWriting = true;
    private int _freshMirrors;

    [Theory]
    [InlineData("paxos", 1)]
    [InlineData("raft", 2)]
    [InlineData("wpaxos", 1)]
    [InlineData("wpaxos", 2)]
    [InlineData("wpaxos", 3)]
    [InlineData("wpaxos", 4)]
    public async Task Mirrors_converge_and_never_go_back(string protocol, int seed)
    {
        var cluster = StartThreeZones(protocol, seed);
        List<SimulatedProcess> processes = [.. Enumerable.Range(1, 3).Select(cluster.StartProcess)];
        processes.ForEach(process => process.Run(() => ListenAsync(process)));
        List<Task> writers = [.. processes.Select(process => process.Run(() => WriteAsync(process)))];
        for (var round = 0; round < 4; round++)
        {
            World.Advance(Seconds(1 + (3 * World.Random.NextDouble())));
            var zone = World.Random.Next(1, 4);
            if (round % 2 == 0)
            {
                cluster.Network.IsolateZone(zone);
                World.Advance(Seconds(6 + (8 * World.Random.NextDouble())));
                cluster.Network.Heal();
            }
            else
            {
                cluster.Node($"{zone}.1").Restart();
            }
        }

        _isWriting = false;
        await Soon(Task.WhenAll(writers));
        var paxi = cluster.StartProcess().Client;
        await AwaitAssertAsync(
            async () =>
            {
                var stored = SnapshotChecks.Contents(await paxi.ScanAsync(Prefix).ToListAsync());
                Assert.Equal(3, _latest.Values.Count(static snapshot => snapshot.State == MirrorState.Ready));
                Assert.All(_latest.Values, one => Assert.Equal(stored, SnapshotChecks.Contents(one.Entries.Values)));
            },
            Seconds(60), Seconds(1));
        Assert.Contains(MirrorState.Stale, _states);
        Assert.InRange(_freshMirrors, 3, int.MaxValue);
    }

    private async Task ListenAsync(SimulatedProcess process)
    {
        var checks = new SnapshotChecks();
        await foreach (var snapshot in process.Client.MirrorAsync(Prefix))
        {
            checks.Add(snapshot);
            _latest[process.Zone] = snapshot;
            _states.Add(snapshot.State);
        }
    }

    private async Task WriteAsync(SimulatedProcess process)
    {
        var paxi = process.Client;
        for (var count = 0; _isWriting; count++)
        {
            try
            {
                await paxi.DeleteAsync($"{Prefix}{World.Random.Next(12)}");
                await paxi.PutAsync(new Put($"{Prefix}{World.Random.Next(12)}", $"{process.Zone}.{count}"));
                if (count % 4 == 0)
                {
                    await CheckFreshMirrorAsync(paxi, key: $"{Prefix}kept-{World.Random.Next(3)}");
                }
            }
            catch (PaxiException)
            {
                // A write may fail in a zone that is cut off.
            }

            await Task.Delay(Seconds(0.3), process.TimeProvider);
        }
    }

    private async Task CheckFreshMirrorAsync(IPaxiClient paxi, string key)
    {
        var written = await paxi.PutAsync(new Put(key, "v"));
        var ready = await paxi.MirrorAsync(Prefix).FirstAsync(static one => one.State == MirrorState.Ready);
        Assert.InRange(ready.Entries[key].ModRevision, written.Revision, long.MaxValue);
        _freshMirrors++;
    }
}
