using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.WPaxos.Backups;

/// <summary>Takes backups at random times, under transactions, sweeps, and the swarm's faults and settings.</summary>
[Trait("Category", "swarm")]
public sealed class BackupSwarmTests(ITestOutputHelper output)
{
    private const int Clients = 6, KeysOfClient = 8, BusyKeys = 4;

    private static readonly string[] s_keys =
        [.. Enumerable.Range(0, Clients * KeysOfClient).Select(static number => $"k{number}")];

    private readonly SortedDictionary<string, int> _counts = [];

    /// <summary>The other omissions need rare schedules, which <see cref="BackupScenarioTests"/> has.</summary>
    private readonly List<Omission> _undetected =
        [Omission.Completion, Omission.OtherLists, Omission.Cut, Omission.OldValues];

    [Fact]
    public void Every_backup_agrees_with_the_history_unless_a_step_is_omitted()
    {
        foreach (var seed in ExtendedRun.Seeds(2, 40, IsCovered))
        {
            Run(seed);
        }

        output.WriteLine(string.Join('\n', _counts));
        Assert.Empty(_undetected);
        Assert.True(IsCovered());

        bool IsCovered() => _undetected.Count == 0 && _counts.ContainsKey("across a sweep")
            && _counts.ContainsKey("started again") && _counts.ContainsKey("without a cut");
    }

    private static Command Sample(Random random, WriteHistory history, int client)
    {
        // The other keys are mostly deleted, and are then left alone for long enough to be erased.
        var rare = Key(BusyKeys, KeysOfClient);
        var busy = Enumerable.Range(0, random.Next(1, 4)).Select(_ => Key(0, BusyKeys)).Distinct();
        string[] keys = [.. random.Next(16) == 0 ? busy.Append(rare) : busy];
        return random.Next(16) switch
        {
            0 => new Delete(rare),
            < 5 => history.Write(keys[0], [keys[0]]),
            _ => new Transact([.. keys.Select(Part)]),
        };

        // If clients often used each other's keys, their transactions would spend most of the run backing off.
        string Key(int from, int until) =>
            s_keys[(random.Next(from, until) * Clients) + (random.Next(40) == 0 ? random.Next(Clients) : client)];

        KeyCommand Part(string key, int index) => random.Next(5) switch
        {
            0 when index > 0 => new Get(key),
            1 when index > 0 => new Delete(key),
            _ => history.Write(key, keys),
        };
    }

    private void Run(ulong seed)
    {
        SimulatedCluster cluster = null!;
        var (random, history) = (new SeededRandom(seed), new WriteHistory(s_keys, () => cluster));
        var protocol = seed % 10 == 0 ? WPaxosProtocol.M2Paxos : WPaxosProtocol.WPaxos;
        var options = new RunOptions
        {
            Seed = seed,
            Nodes = seed % 6 == 0 ? 3 : 1,
            Settings = "store.reclaim-bytes = 1, sessions.result-retention = 1s",
            MoreChecks = () => [history],
        };
        var plan = SimulationRun.SamplePlan(protocol, options);
        var sizes = plan.ZoneSizes.IsEmpty ? options.Sizes : plan.ZoneSizes;
        using var disposed = cluster = new SimulatedCluster(
            protocol, SimulationRun.SampleCluster(options, plan, sizes, random, steps: null) with { IsNew = true });
        cluster.Tolerates = Tolerated.Everything;
        var (world, injector) = (cluster.World, new FaultInjector(cluster, plan.Conditions));
        var violations = new List<string>();
        cluster.Start();
        injector.Schedule(plan.Events);
        for (var client = 0; client < Clients; client++)
        {
            Work(cluster.AddClient([.. cluster.Replicas.OrderBy(_ => random.Next())]), client);
        }

        Repeat(() => Omission.None);
        Repeat(() => Omission.None);
        Repeat(() => _undetected.Count == 0 ? Omission.None : _undetected[random.Next(_undetected.Count)]);
        world.Advance(FaultPlan.Horizon);
        injector.HealAll();
        world.Advance(TimeSpan.FromSeconds(2));
        var last = Begin(Omission.None, unreachable: 0, static () => { });
        world.Run(() => last.HasEnded, TimeSpan.FromMinutes(3));

        Assert.True(cluster.Checks.Violation is null && world.FailureCount == 0, $"{seed}: {cluster.Checks.Violation}");
        Assert.True(violations.Count == 0, $"seed {seed}: {violations.FirstOrDefault()}");
        Assert.True(last.Saved is not null, $"seed {seed}, after the faults: {last.Failure}");
        Assert.True(last.WhyNoInstant is null, $"seed {seed}, after the faults: {last.WhyNoInstant}");

        void Later(int maxMilliseconds, Action action) =>
            world.ScheduleOnce(TimeSpan.FromMilliseconds(random.Next(maxMilliseconds)), action);

        void Work(SimulatedClient client, int number) =>
            Later(120, () => history.Send(client, Sample(random, history, number), () => Work(client, number)));

        void Repeat(Func<Omission> omission) => Later(100, () =>
        {
            if (world.Now < FaultPlan.Horizon)
            {
                Begin(omission(), unreachable: random.Next(8) == 0 ? 1 : 0, () => Repeat(omission));
            }
        });

        SimulatedBackup Begin(Omission omission, int unreachable, Action then)
        {
            var (before, sweeps) = (history.Count, cluster.Epochs.Newest.Generation.Number);
            var replicas = cluster.Started.OrderBy(_ => random.Next()).Skip(unreachable);
            var backup = new SimulatedBackup(cluster, [.. replicas], random, omission)
            {
                MaxDelay = 2 << random.Next(6),
                CanCut = world.Now >= FaultPlan.Horizon || random.Next(4) > 0,
            };
            backup.Start(() =>
            {
                var isInstant = backup.WhyNoInstant is null;
                var violation = backup.Saved is null ? null : history.FindViolation(backup.Saved, before, isInstant);
                if (omission != Omission.None)
                {
                    Count($"seed {seed} detects {omission}", violation is not null && _undetected.Remove(omission));
                }
                else if (violation is not null)
                {
                    violations.Add(violation);
                }
                else
                {
                    Count(backup.Saved is null ? "failed" : "correct", true);
                    Count("during writes", backup.Saved is not null && history.Count > before);
                    Count("without a cut", backup.Saved is not null && !isInstant);
                    Count("gave up the cut", backup.CanCut && !isInstant);
                    Count("started again", backup is { Saved: not null, CanCut: true, Attempts: > 1 });
                    Count("across a sweep",
                        backup is { Saved: not null, Attempts: 1 } && cluster.Epochs.Newest.Generation.Number > sweeps);
                }

                then();
            });
            return backup;
        }
    }

    private void Count(string what, bool hasHappened)
    {
        if (hasHappened)
        {
            _counts[what] = _counts.GetValueOrDefault(what) + 1;
        }
    }
}
