using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Bench.Drivers;
using Paxi.Bench.Workloads;
using Paxi.TestKit.Simulation;

namespace Paxi.Bench.Wan;

/// <summary>The simulated clients of a WAN experiment: closed loops, or Poisson arrivals at a rate.</summary>
internal sealed class WanClients
{
    /// <summary>How long a client waits after an unsuccessful operation.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    private readonly SimulatedCluster _cluster;
    private readonly WanSettings _settings;
    private readonly WanSamples _samples;
    private readonly Client[][] _regions;
    private readonly SeededRandom _random;
    private long _started;
    private bool _isStopped;

    public WanClients(SimulatedCluster cluster, WanSettings settings, WanSamples samples)
    {
        (_cluster, _settings, _samples) = (cluster, settings, samples);
        _random = new SeededRandom(settings.Seed).Fork("arrivals");
        var operations = settings.Workload.Begin(settings.Seed);
        _regions = [.. Enumerable.Range(0, settings.Matrix.Regions.Count).Select(region => MakeRegion(region, operations))];
    }

    public int InFlight { get; private set; }

    public void Begin()
    {
        _started = _cluster.World.NowTicks;
        for (var region = 0; region < _regions.Length; region++)
        {
            if (_settings.AskingRegion is { } asking && asking != region)
            {
                continue;
            }

            if (_settings.Rate is { } rate)
            {
                var random = _random.Fork(_settings.Matrix.Regions[region]);
                Arrive(region, rate, random, 0);
                continue;
            }

            foreach (var client in _regions[region])
            {
                // Stagger the starts of the clients.
                _cluster.World.ScheduleOnce(Pause * _random.NextDouble(), () => Next(client, isLoop: true));
            }
        }
    }

    public void Stop() => _isStopped = true;

    /// <summary>Creates a region's clients. Each tries the local replicas, rotated, before all others.</summary>
    private Client[] MakeRegion(int region, WanOperations operations)
    {
        var home = _cluster.Replicas.Where(replica => replica.Zone == region + 1).ToArray();
        var clients = new Client[_settings.Clients];
        for (var index = 0; index < clients.Length; index++)
        {
            var first = index % home.Length;
            ReplicaId[] asked = [.. home[first..], .. home[..first], .. _cluster.Replicas.Except(home)];
            var number = (region * clients.Length) + index;
            clients[index] = new Client(region, _cluster.AddClient(asked, zone: region + 1), operations.ForClient(region, number));
        }

        return clients;
    }

    private void Arrive(int region, double rate, Random random, int turn)
    {
        var wait = TimeSpan.FromSeconds(-Math.Log(1 - random.NextDouble()) / rate);
        _cluster.World.ScheduleOnce(wait, () =>
        {
            if (_isStopped)
            {
                return;
            }

            var clients = _regions[region];
            var chosen = turn;
            for (var step = 0; step < clients.Length && clients[chosen].IsBusy; step++)
            {
                chosen = (chosen + 1) % clients.Length;
            }

            Next(clients[chosen], isLoop: false);
            Arrive(region, rate, random, (turn + 1) % clients.Length);
        });
    }

    private void Next(Client client, bool isLoop)
    {
        if (_isStopped)
        {
            return;
        }

        var start = _cluster.World.NowTicks;
        var operation = client.Operations.Next(TimeSpan.FromTicks(start - _started));
        InFlight++;
        client.InFlight++;
        client.Actor.Send(PaxiDriver.CommandOf(operation), reply =>
        {
            InFlight--;
            client.InFlight--;
            RecordSample(client.Region, start, operation, reply);
            if (!isLoop)
            {
                return;
            }

            if (reply.Outcome == Outcome.Done)
            {
                Next(client, isLoop);
            }
            else
            {
                _cluster.World.ScheduleOnce(Pause, () => Next(client, isLoop));
            }
        });
    }

    private void RecordSample(int region, long start, LoadOperation operation, Reply reply)
    {
        var outcome = reply.Outcome switch
        {
            Outcome.Done => WanOutcome.Done,
            Outcome.Failed => WanOutcome.Failed,
            _ => WanOutcome.Unknown,
        };
        var sinceMeasured = start - _started - _settings.WarmUp.Ticks;
        var sample = new WanSample(region, sinceMeasured, _cluster.World.NowTicks - start, outcome, operation.Key)
        {
            Operation = operation.IsRead ? WanOperation.Read : WanOperation.Write,
        };
        _samples.Add(sample, reply.Error);
    }

    private sealed record Client(int Region, SimulatedClient Actor, RegionClient Operations)
    {
        public int InFlight { get; set; }

        public bool IsBusy => InFlight > 0;
    }
}
