using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Checks that transactions on shared keys make progress under load while no fault is active. Each writes a new key,
/// and reads or writes one or two keys that all share. The names are random, because their order chooses the
/// coordinator. The clients do not wait for answers, so backoffs do not reduce the load.
/// </summary>
internal sealed class SharedKeyProbe(RunContext run)
{
    private const int OneRunIn = 3;
    private const int Transactions = 40;
    private const int MaxClients = 3;

    /// <summary>The allowance for the phase 1 of a transaction and for its rounds.</summary>
    private const int RoundTripsEach = 5;

    /// <summary>The allowance for the first conflicts, with their backoffs, in election timeouts.</summary>
    private const int ConflictTimeouts = 8;

    private readonly SeededRandom _random = new SeededRandom(run.Options.Seed).Fork("shared keys");

    private bool Applies => run.AcceptsTransactions && run.Workload.CustomCommands is null && run.Plan.Lasting is null;

    public bool TransactionsProgress()
    {
        if (!Applies || _random.Next(OneRunIn) > 0)
        {
            return true;
        }

        // Over local links, a transaction would end long before a backoff does.
        var electionTimeout = run.Cluster.Settings.GetTimeSpan("election-timeout");
        var roundTrip = electionTimeout / 8;
        var network = run.Cluster.Network.Options;
        if (run.Plan.Conditions.IsFar)
        {
            roundTrip = 2 * FaultPlanGenerator.FarthestDelay;
        }
        else
        {
            run.Cluster.Network.Options = network with { Delay = DelayDistribution.Constant(roundTrip / 2) };
        }

        var bound = (Transactions * RoundTripsEach * roundTrip) + (ConflictTimeouts * electionTimeout);
        if (RunPlanner.Sweeps(run.Plan))
        {
            // Such a run sweeps after a single absent key, and each sweep interrupts the whole queue.
            bound += run.Options.LivenessBound;
        }

        var isDone = Run(interval: 2 * roundTrip, bound);
        run.Cluster.Network.Options = network;
        return isDone;
    }

    private bool Run(TimeSpan interval, TimeSpan bound)
    {
        var clients = run.Shuffled(_random).Except(run.Broken).Where(run.Cluster.Epochs.Newest.Voters.Contains)
            .Take(MaxClients)
            .Select(replica => run.Cluster.AddClient(
                [replica], settings => settings with { Timeout = bound, ReadMode = ReadMode.Log }))
            .ToArray();
        string[] shared = [.. Enumerable.Range(0, 1 + _random.Next(2)).Select(_ => NextName())];
        var writesShared = _random.Next(4) > 0;
        var done = 0;
        var lastError = "no error";
        for (var number = 0; number < Transactions; number++)
        {
            var client = clients[number % clients.Length];
            run.World.ScheduleOnce(number * interval, () => Send(client));
        }

        return run.Reach(() => done == Transactions, bound, () =>
            $"only {done} of {Transactions} transactions on {string.Join(" and ", shared)} are done ({lastError})");

        void Send(SimulatedClient client) => client.Send(NextTransaction(shared, writesShared), reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                done++;
                run.Cluster.Coverage["transactions on shared keys"]++;
                return;
            }

            // A sweep or a low limit of sessions can end a transaction without any fault.
            lastError = $"{reply.Outcome}: {reply.Error}";
            run.World.ScheduleOnce(ProbeClients.RetryInterval, () => Send(client));
        });
    }

    /// <summary>Its reads reveal the order of the transactions to the linearizability checker.</summary>
    private Transact NextTransaction(string[] shared, bool writesShared)
    {
        var own = NextName();
        string[] written = writesShared ? [own, .. shared] : [own];
        return new Transact(
        [
            .. shared.Select(static key => new Get(key)),
            .. written.Select(key => new Set(key, Encoding.UTF8.GetBytes($"{own} in {key}"))),
        ]);
    }

    private string NextName() => _random.Next(int.MaxValue).ToString("D10", CultureInfo.InvariantCulture);
}
