using Paxi.Actors;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Starts;

/// <summary>
/// The ways in which a replica starts. Each scenario runs against both hosts, in <see cref="ServerStartTests"/> and
/// <see cref="EmbeddedStartTests"/>. This file has the steps that the scenarios share.
/// </summary>
public abstract partial class StartScenarios : IAsyncLifetime
{
    private protected const string Key = "k";
    private protected const string Value = "kept";
    private const string NextStep = "run `paxi bootstrap`";

    private static readonly TimeSpan s_shortWait = TimeSpan.FromMilliseconds(200);

    private readonly string _disks = Directory.CreateTempSubdirectory("paxi-starts-").FullName;
    private readonly List<Machine> _machines = [];

    private Polling Waiting => new(Machine.Timeout, IntervalMilliseconds: 100)
    {
        Report = failure => Task.FromResult(Describe(failure)),
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAsync([.. _machines]);
        Directory.Delete(_disks, recursive: true);
    }

    /// <summary>The setup of seed nodes that bootstrap together, and of the nodes that join them.</summary>
    private protected static Setup Together(params Machine[] seeds) => new() { Seeds = seeds };

    private protected static Task StartAsync(Setup setup, params Machine[] machines) =>
        Task.WhenAll(machines.Select(machine => machine.StartAsync(setup)));

    private protected static Task StopAsync(params Machine[] machines) =>
        Task.WhenAll(machines.Select(static machine => machine.StopAsync()));

    private protected static Task WipeAsync(params Machine[] machines) =>
        Task.WhenAll(machines.Select(static machine => machine.WipeAsync()));

    private protected abstract Machine Create(ReplicaId id, string data);

    private protected Machine Add(int zone, int node = 1)
    {
        var data = Path.Combine(_disks, $"machine-{_machines.Count + 1}");
        _machines.Add(Create(new ReplicaId((ushort)zone, (ushort)node), data));
        return _machines[^1];
    }

    /// <summary>Adds one machine in each of the first zones.</summary>
    private protected Machine[] AddZones(int count) => [.. Enumerable.Range(1, count).Select(zone => Add(zone))];

    /// <summary>Creates a cluster at the first machine, and stores <see cref="Value"/> in it.</summary>
    private protected async Task BootstrapAsync(Setup setup, params Machine[] machines)
    {
        await StartAsync(setup, machines);
        var isAlone = machines.Length == 1 || setup.Seeds.Count == 1;
        Assert.True(await machines[0].BootstrapAsync(confirmsSingleVoter: isAlone));
        await UntilVotingAsync(machines);
        await UntilVotersAsync(machines[0], machines);
        await machines[0].PutAsync(Key, Value);
    }

    /// <summary>Starts or restarts the machines, and waits until they vote.</summary>
    private protected async Task RunAsync(Setup setup, params Machine[] machines)
    {
        await StartAsync(setup, machines);
        await UntilVotingAsync(machines);
    }

    private protected async Task UntilVotingAsync(params Machine[] machines)
    {
        var waiting = Waiting with { GivesUp = () => machines.Any(static machine => machine.HasEnded) };
        foreach (var machine in machines)
        {
            await waiting.UntilAsync(machine.VotesAsync, $"{machine.Id} votes");
        }
    }

    /// <summary>Waits for a sign that the machine will not serve, and fails as soon as it does serve.</summary>
    private protected Task UntilHeldBackAsync(Machine machine, Func<Task<bool>> holds, string what) =>
        Waiting.UntilAsync(
            async () =>
            {
                var hadEnded = machine.HasEnded;
                var isSo = await holds();
                if (await machine.IsReadyAsync() || (hadEnded && !isSo))
                {
                    var outcome = hadEnded ? "has ended" : "serves";
                    Assert.Fail(Describe($"{machine.Id} {outcome}, but the test expected that it {what}"));
                }

                return isSo;
            },
            $"{machine.Id} {what}");

    /// <summary>Waits until the machine, which must not serve, logs the text or is refused with it.</summary>
    private protected Task UntilItExplainsAsync(Machine machine, string text) => UntilHeldBackAsync(
        machine, () => Task.FromResult(machine.HasLogged(text) || Has(machine.Refusal, text)), $"reports '{text}'");

    private static bool Has(string? message, string text) => message?.Contains(text, StringComparison.Ordinal) == true;

    private Task UntilVotersAsync(Machine observer, params Machine[] voters)
    {
        var expected = voters.Select(static voter => voter.Id).Order().ToList();
        return Waiting.UntilAsync(
            async () => (await observer.VotersAsync())?.SequenceEqual(expected) == true,
            $"{observer.Id} knows the voters {string.Join(", ", expected)}");
    }

    private string Describe(string failure) => $"{failure}\n\n{string.Join("\n\n", _machines)}";
}
