using System.Text;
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
    /// <summary>The clients of a region that connect at the same time, so that they do not overload a leader.</summary>
    private const int ConnectWindow = 16;

    /// <summary>How long a client waits after an unsuccessful operation.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    /// <summary>Less than half of the pause after which a client opens its session again.</summary>
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromMinutes(2);

    private readonly SimulatedCluster _cluster;
    private readonly WanSettings _settings;
    private readonly WanSamples _samples;
    private readonly Client[][] _regions;
    private readonly SeededRandom _random;
    private long _started;
    private long _connections;
    private bool _isStopped;

    public WanClients(SimulatedCluster cluster, WanSettings settings, WanSamples samples)
    {
        (_cluster, _settings, _samples) = (cluster, settings, samples);
        _random = new SeededRandom(settings.Seed).Fork("arrivals");
        var operations = settings.Workload.Begin(settings.Seed);
        _regions = [.. Enumerable.Range(0, settings.Matrix.Regions.Count).Select(region => MakeRegion(region, operations))];
    }

    public int InFlight { get; private set; }

    private IEnumerable<int> AskingRegions =>
        _settings.AskingRegion is { } asking ? [asking] : Enumerable.Range(0, _regions.Length);

    /// <summary>
    /// Lets every client open its session and find the leader, and keeps it connected. That costs some protocols
    /// several round trips and others none, and at a low rate, most operations would be the first of their client.
    /// </summary>
    public void Connect()
    {
        ConnectQuiet();
        _cluster.World.Run(() => InFlight == 0);
        _cluster.ThrowIfFailed();

        // A closed loop leaves no client idle.
        if (_settings.Rate is not null)
        {
            _cluster.World.ScheduleOnce(KeepAliveInterval, KeepAlive);
        }
    }

    public void Begin()
    {
        _started = _cluster.World.NowTicks;
        foreach (var region in AskingRegions)
        {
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
            clients[index] = new Client(
                region, asked[0], _cluster.AddClient(asked, zone: region + 1), operations.ForClient(region, number));
        }

        return clients;
    }

    private void KeepAlive()
    {
        ConnectQuiet();
        _cluster.World.ScheduleOnce(KeepAliveInterval, KeepAlive);
    }

    private void ConnectQuiet()
    {
        foreach (var region in AskingRegions)
        {
            var quiet = new Queue<Client>(_regions[region].Where(static client => !client.HasWritten));
            Array.ForEach(_regions[region], static client => client.HasWritten = false);
            for (var started = 0; started < ConnectWindow; started++)
            {
                ConnectNext(quiet);
            }
        }
    }

    /// <summary>
    /// Writes and reads a key outside the workload, because reads may have a session of their own. Each replica has
    /// its own key, so that none competes for it. If these commands fail, the load reports the same errors.
    /// </summary>
    private void ConnectNext(Queue<Client> waiting)
    {
        if (_isStopped || !waiting.TryDequeue(out var client))
        {
            return;
        }

        var key = $"connect-{client.Replica}";
        var value = Encoding.UTF8.GetBytes(FormattableString.Invariant($"{++_connections}"));
        Send(client, new Set(key, value), _ => Send(client, new Get(key), _ => ConnectNext(waiting)));
    }

    private void Send(Client client, Command command, Action<Reply> answered)
    {
        InFlight++;
        client.InFlight++;
        client.Actor.Send(command, reply =>
        {
            InFlight--;
            client.InFlight--;
            answered(reply);
        });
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

        // A read may have its own session, so only a write is certain to keep the other one open.
        client.HasWritten |= !operation.IsRead;
        Send(client, PaxiDriver.CommandOf(operation), reply =>
        {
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

    /// <param name="Replica">The replica that it asks first.</param>
    private sealed record Client(int Region, ReplicaId Replica, SimulatedClient Actor, RegionClient Operations)
    {
        /// <summary>Whether it has written in the current <see cref="KeepAliveInterval"/>.</summary>
        public bool HasWritten { get; set; }

        public int InFlight { get; set; }

        public bool IsBusy => InFlight > 0;
    }
}
