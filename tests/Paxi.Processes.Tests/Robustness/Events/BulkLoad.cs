using System.Security.Cryptography;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Three clients load values as in docs/guides/dotnet.md, faster than the links carry them. No other client loses a
/// lock, and no election takes place. The quota stays raised, so this must be the last round.
/// </summary>
internal sealed class BulkLoad() : ClusterEvent("bulk load")
{
    private const string Title = "a full link costs only bandwidth";
    private const int Loaders = 3, Concurrency = 256, ValueBytes = 20_000, Values = 3000, LocksPerClient = 4;

    private readonly List<IHeldLock> _locks = [];
    private Task _loading = Task.CompletedTask;
    private Ballot _ballot;

    public override async Task PrepareAsync(Round round)
    {
        await round.Cluster.RunAsync("quota", "1g");
        using var timer = new CancellationTokenSource(round.Sandbox.Timeout);
        _locks.AddRange(await Task.WhenAll(Enumerable.Range(0, 2 * LocksPerClient).Select(number =>
            (number % 2 == 0 ? round.Client : round.OtherClient)
                .AcquireLockAsync(round.Key($"held/{number}"), cancellationToken: timer.Token))));
        _ballot = await ReadBallotAsync(round);
    }

    public override Task BeginAsync(Round round)
    {
        _loading = LoadAsync(round);
        return Task.CompletedTask;
    }

    public override Task ContinueAsync(Round round) => _loading;

    public override async Task EndAsync(Round round)
    {
        var lost = _locks.Count(held => held.Lost.IsCancellationRequested);
        if (lost > 0)
        {
            round.Verdicts.Add(new Finding(Title, $"{lost} of {_locks.Count} locks were lost"));
        }

        var ballot = await ReadBallotAsync(round);
        if (round.Cluster.Topology.HasTotalOrder && ballot != _ballot)
        {
            round.Verdicts.Add(new Finding(Title, $"the leader's ballot changed from {_ballot} to {ballot}"));
        }

        await Task.WhenAll(_locks.Select(held => held.DisposeAsync().AsTask()));
        await SendForEachKeyAsync(round, key => new Delete(key));
    }

    private static async Task LoadAsync(Round round)
    {
        var (value, start) = (RandomNumberGenerator.GetBytes(ValueBytes), round.Sandbox.Now);
        await SendForEachKeyAsync(round, key => new Set(key, value));
        round.Sandbox.Log($"loaded {Values} values in {(round.Sandbox.Now - start).TotalSeconds:0} s");
    }

    private static Task SendForEachKeyAsync(Round round, Func<string, Command> command) =>
        Task.WhenAll(Enumerable.Range(0, Loaders).Select(async loader =>
        {
            await using var client = round.Cluster.Connect(round.Cluster.Listed[loader]);
            var options = new ParallelOptions { MaxDegreeOfParallelism = Concurrency };
            await Parallel.ForAsync(0, Values / Loaders, options, async (number, _) =>
                await PassingNames.SendAsync(round, client, command(round.Key($"bulk/{loader}/{number}"))));
        }));

    private static async Task<Ballot> ReadBallotAsync(Round round)
    {
        Reply? reply = null;
        await round.Sandbox.ExpectAsync("a write reports its ballot", async () =>
        {
            reply = await round.Client.SendAsync(new Set(round.Key("ballot"), new byte[8]));
            return reply.Error;
        });
        return reply!.Ballot;
    }
}
