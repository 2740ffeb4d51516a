using System.Text.RegularExpressions;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Integrations.Tests.Parity;

/// <summary>
/// Every call of the client gives the same result on paxos and wpaxos, except as the manual's table of differences
/// says. A new method, command or option needs a case in <see cref="EqualCases"/> or <see cref="DifferentCases"/>.
/// </summary>
[Trait("Category", "processes")]
public sealed partial class ParityTests(ITestOutputHelper output)
{
    private const string Page = "docs/concepts/per-object-store.md";

    [Fact]
    public async Task TheProtocolsDifferOnlyAsTheManualSays()
    {
        await using var paxos = await InMemoryReplica.StartAsync(ProtocolList.Find("paxos"));
        await using var wpaxos = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        RecordingClient[] clients = [RecordingClient.Around(paxos.Client), RecordingClient.Around(wpaxos.Client)];

        // Several cases run at the same time, so they may compact only the revision of this write.
        await paxos.Client.PutAsync(new Put("first", ""));
        await wpaxos.Client.PutAsync(new Put("first", ""));
        Case[] cases = [.. EqualCases.All, .. DifferentCases.All];
        var problems = new string?[cases.Length];
        await Parallel.ForAsync(0, cases.Length, new ParallelOptions { MaxDegreeOfParallelism = 4 },
            async (index, _) => problems[index] = await CompareAsync(cases[index], $"{index}/", clients));

        Assert.True(problems.All(static found => found is null), string.Join('\n', problems.OfType<string>()));
        Assert.Equal(RowsOfTable().Order(), cases.Select(static one => one.Row).OfType<string>().Distinct().Order());
        Assert.True(!clients[0].Unused.Any(), $"No case uses:\n{string.Join('\n', clients[0].Unused)}");
    }

    /// <summary>The first cell of each row, without its link and its code marks.</summary>
    private static IEnumerable<string> RowsOfTable()
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, Page)))
        {
            root = root.Parent!;
        }

        return File.ReadLines(Path.Combine(root.FullName, Page))
            .SkipWhile(static line => !line.StartsWith("| Feature |", StringComparison.Ordinal))
            .TakeWhile(static line => line.StartsWith('|')).Skip(2)
            .Select(static line => Markup().Replace(line.Split('|')[1], "").Trim());
    }

    [GeneratedRegex(@"\]\([^)]*\)|[\[`]")]
    private static partial Regex Markup();

    /// <returns>Null if the results are as the case expects.</returns>
    private async Task<string?> CompareAsync(Case one, string prefix, RecordingClient[] clients)
    {
        var (paxos, wpaxos) = (new Trial((IPaxiClient)clients[0], prefix), new Trial((IPaxiClient)clients[1], prefix));
        var fault = await Record.ExceptionAsync(
            () => Task.WhenAll(one.Run(paxos), one.Run(wpaxos)).WaitAsync(Eventually.WaitTimeout));
        var results = $"{one.Name}\n  paxos:  {paxos.Transcript}\n  wpaxos: {wpaxos.Transcript}\n  {wpaxos.Error}";
        output.WriteLine(results);
        var problem = one.Row switch
        {
            _ when fault is not null => fault.ToString(),
            _ when paxos.Transcript.Length == 0 => "The case records nothing.",
            null when paxos.Transcript != wpaxos.Transcript => $"The results differ, but {Page} has no row for that.",
            null => null,
            _ when paxos.Transcript == wpaxos.Transcript => $"The results do not differ, but {Page} says so.",
            _ when (paxos.Transcript, wpaxos.Transcript) != (one.OnPaxos, one.OnWPaxos) =>
                $"Expected {one.OnPaxos} on paxos, and {one.OnWPaxos} on wpaxos.",
            _ when !wpaxos.Error.Contains(one.Cause, StringComparison.Ordinal) => $"The refusal lacks: {one.Cause}",
            _ => null,
        };
        return problem is null ? null : $"{results}\n  {problem}";
    }
}

/// <summary>A program that runs on both protocols.</summary>
internal sealed record Case(string Name, Func<Trial, Task> Run)
{
    /// <summary>The row of the table that says why the results differ; null if they must be equal.</summary>
    public string? Row { get; init; }

    public string? OnPaxos { get; init; }

    public string? OnWPaxos { get; init; }

    /// <summary>The words with which wpaxos must name the cause of its refusal.</summary>
    public string Cause { get; init; } = "";
}
