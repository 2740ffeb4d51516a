using System.Diagnostics;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Processes.Tests;

/// <summary>Chains of real processes that are killed and cut off while clients read and write: the others go on without them, and what the clients saw must be linearizable.</summary>
public sealed class ChainFailureTests(ITestOutputHelper output)
{
    private const int Head = 0;
    private const int Middle = 1;
    private const int Tail = 2;

    [ExtendedTheory]
    [InlineData("off")]
    [InlineData("on")]
    public async Task Head_middle_and_tail_are_killed_in_turn_and_come_back_at_the_end(string craq)
    {
        await using var cluster = new ProcessCluster(3, $"protocol.chain.craq = {craq}", algorithm: "chain");
        await cluster.StartAllAsync();
        await using var clients = RecordedClients.Start(cluster);
        foreach (var place in (int[])[Head, Middle, Tail])
        {
            await clients.UntilAcknowledgedAsync(100);
            var chain = await UntilWholeAsync(cluster);
            var victim = cluster.IndexOf(chain[place]);
            var killed = Stopwatch.GetTimestamp();
            await cluster.KillAsync(victim);
            await clients.UntilAcknowledgedAsync(100);
            output.WriteLine($"{chain[place]} of {string.Join(" > ", chain)} killed: no write for {clients.LongestPauseSince(killed).TotalMilliseconds:0} ms");

            cluster.Start(victim);
            string[] expected = [.. chain.Where(id => id != chain[place]), chain[place]];
            Assert.Equal(expected, await UntilWholeAsync(cluster));
        }

        await clients.UntilAcknowledgedAsync(100);
        await clients.FinishAsync(0, 1, 2);
    }

    [ExtendedFact]
    public async Task Two_of_five_are_killed_at_once_and_one_that_stood_still_does_not_answer_from_the_past()
    {
        await using var cluster = new ProcessCluster(5, "protocol.chain.craq = on", algorithm: "chain");
        await cluster.StartAllAsync();
        await using var clients = RecordedClients.Start(cluster);
        await clients.UntilAcknowledgedAsync(100);
        var chain = await UntilWholeAsync(cluster);
        var (first, second) = (cluster.IndexOf(chain[0]), cluster.IndexOf(chain[3]));
        await Task.WhenAll(cluster.KillAsync(first), cluster.KillAsync(second));
        await clients.UntilAcknowledgedAsync(100);
        cluster.Start(first);
        cluster.Start(second);
        chain = await UntilWholeAsync(cluster);

        var paused = cluster.IndexOf(chain[2]);
        cluster[paused].Pause();
        await clients.UntilAcknowledgedAsync(100);
        cluster[paused].Resume();
        await clients.UntilAcknowledgedAsync(50);
        await UntilWholeAsync(cluster);
        await clients.FinishAsync(0, 1, 2, 3, 4);
    }

    [ExtendedFact]
    public async Task A_joiner_announces_its_vote_once_in_sync_and_status_names_who_blocks_writes()
    {
        await using var cluster = new ProcessCluster(2, joining: 1, algorithm: "chain");
        await cluster.StartAllAsync();
        cluster.Start(1);
        await cluster.UntilAsync("1.2 votes", () => Task.FromResult(cluster[1].Output.Any(IsVote)));
        Assert.EndsWith("1.1 > 1.2 in sync", cluster[1].Output.Single(IsVote), StringComparison.Ordinal);
        await UntilStatusAsync("1.2 is in the cluster, though the file of 1.1 lacks it", static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["1.2", .., "up", _]);

        await cluster.KillAsync(0);
        await UntilStatusAsync("1.1 is waited for", static line => line == "writes wait for 1.1 to answer or to be removed from the chain");
        await UntilStatusAsync("what helps is said", static line => line.StartsWith("the last replica with all data is never removed", StringComparison.Ordinal));

        static bool IsVote(string line) => line.StartsWith("1.2 votes:", StringComparison.Ordinal);

        Task UntilStatusAsync(string what, Func<string, bool> isLine) => cluster.UntilAsync(what, async () =>
        {
            await using var status = PaxiProcess.Start("status", "--config", cluster.WholeConfigurationFile);
            await status.ExitStatusAsync(TimeSpan.FromMinutes(1));
            return status.Output.Any(isLine);
        });
    }

    /// <summary>Waits until all take part, and all agree on their order.</summary>
    private static async Task<string[]> UntilWholeAsync(ProcessCluster cluster)
    {
        var chain = Array.Empty<string>();
        await cluster.UntilAsync("all take part in the chain", async () =>
        {
            var seen = new HashSet<string?>();
            for (var index = 0; index < cluster.Count; index++)
            {
                seen.Add(await cluster.StatusAsync(index, static status => status.GetProperty("roles").GetProperty("chain").GetProperty("chain").GetString()));
            }

            chain = seen.First()?.Split(' ') ?? [];
            return seen.Count == 1 && chain.Length == cluster.Count;
        });
        return chain;
    }
}
