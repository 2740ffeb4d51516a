using System.Diagnostics;

namespace Paxi.Upgrade;

/// <summary>The order of events, and what must hold at the end.</summary>
internal sealed class Rollout(Replicas replicas, string before, string after, TimeSpan time)
{
    private const int RestWriters = 8;
    private const int ShellWriters = 2;

    /// <summary>The highest feature level of the previous release.</summary>
    private const int PreviousLevel = 7;

    /// <summary>As long as a client waits for one command: who is not served for that time sees an outage.</summary>
    private static readonly TimeSpan LongestGap = TimeSpan.FromSeconds(10);

    private readonly Progress _progress = new();
    private OrderCheck? _orders;

    /// <returns>Whether all is well.</returns>
    public async Task<bool> RunAsync()
    {
        for (var index = 0; index < Deployment.Count; index++)
        {
            replicas.Start(index, before);
        }

        if (!replicas.HasSample)
        {
            await Replicas.UntilAsync("paxi bootstrap succeeds",
                async () => (await replicas.CallAsync(before, "bootstrap")).Status == 0);
        }

        for (var index = 0; index < Deployment.Count; index++)
        {
            await replicas.UntilReadyAsync(index);
        }

        if (replicas.HasSample)
        {
            // The samples have fz = 0, with which a restart of a zone's only replica pauses requests.
            await ApplyPlacementAsync(before, "grid.fz = 1\nplacement = []");
        }

        var revisions = await RevisionCheck.BeginAsync(replicas, before, Writer.PrefixOf(RestWriters), _progress);
        var finish = new FinishCheck(replicas, after, _progress);
        _orders = replicas.Algorithm == "wpaxos" ? new OrderCheck(replicas, _progress) : null;
        using var stop = new CancellationTokenSource();
        var writers = new List<Writer>();
        for (var number = 0; number < RestWriters + ShellWriters; number++)
        {
            IClient client = number < RestWriters ? new RestClient(replicas, number)
                : new ShellClient(replicas, before);
            writers.Add(new Writer(number, client, replicas, _progress));
        }

        _progress.Begin();
        var running = writers.ConvertAll(writer => Task.Run(() => writer.RunAsync(stop.Token)));
        await Task.Delay(time / 4);
        await UpgradeAsync(finish);
        await stop.CancelAsync();
        await Task.WhenAll(running);
        _progress.NoteEnd();
        Key[] keys = [.. writers.SelectMany(static writer => writer.Keys)];
        await revisions.CheckWatchAsync(keys);
        return await JudgeAsync(keys, revisions);
    }

    private async Task UpgradeAsync(FinishCheck finish)
    {
        await (replicas.HasSample ? LiftAsync() : ReplaceAsync(0, after, "upgraded"));
        for (var index = 1; index < Deployment.Count; index++)
        {
            await ReplaceAsync(index, after, "upgraded");
        }

        // While the second replica restarts, every write needs the vote of the replica that was rolled back.
        await ReplaceAsync(0, before, "rolled back");
        await finish.TryInMixedClusterAsync(outdated: 0);
        await ReplaceAsync(1, after, "restarted", whileStopped: () => Replicas.UntilAsync(
            "the old program votes", async () => await replicas.ReadAsync(0, $"{Writer.PrefixOf(0)}0") > 0));
        await ReplaceAsync(0, after, "upgraded again");

        _progress.Event = "while the upgrade was finished";
        await finish.FinishAsync();

        // The new program can change the rules of a cluster that the old one has created.
        await ApplyPlacementAsync(
            after, $$"""placement = [{ prefix = "{{Writer.PrefixOf(0)}}", zones = [1], fz = 0 }]""");
        await Task.Delay(time / 4);
    }

    /// <summary>The first upgraded replica lifts the cluster, with the votes of two that keep serving.</summary>
    private async Task LiftAsync()
    {
        var first = await replicas.LevelAsync(1);

        // At level 6, these transactions are two-phase commits, which the new program finds in its journal.
        await (_orders?.RunRoundAsync() ?? Task.CompletedTask);
        await ReplaceAsync(0, after, "upgraded");
        var lifted = await replicas.LevelAsync(1);
        Console.WriteLine($"      the level rose from {first} to {lifted}");
        if (first >= PreviousLevel || lifted != PreviousLevel)
        {
            _progress.Problem($"the first upgraded replica did not lift the cluster to level {PreviousLevel}");
        }
    }

    private async Task ApplyPlacementAsync(string program, string rules)
    {
        if (replicas.Algorithm != "wpaxos")
        {
            return;
        }

        var file = replicas.ClientFile + ".rules";
        await File.WriteAllTextAsync(file, rules);
        await Replicas.UntilAsync("paxi placement apply succeeds",
            async () => (await replicas.CallAsync(program, "placement", "apply", file)).Status == 0);
    }

    private async Task ReplaceAsync(int index, string program, string step, Func<Task>? whileStopped = null)
    {
        _progress.Event = $"while {replicas.Id(index)} was {step}";
        var clock = Stopwatch.StartNew();
        await replicas.StopAsync(index);
        var stopped = clock.Elapsed;
        await (whileStopped?.Invoke() ?? Task.CompletedTask);
        replicas.Start(index, program);
        await replicas.UntilReadyAsync(index);
        Console.WriteLine($"      {replicas.Id(index)} {step}: stopped in {stopped.TotalSeconds:0.0} s, "
            + $"served again after {clock.Elapsed.TotalSeconds:0.0} s");
        _progress.Event = $"after {replicas.Id(index)} was {step}";
        await Task.WhenAll(Task.Delay(time / 4), _orders?.RunRoundAsync() ?? Task.CompletedTask);
    }

    private async Task<bool> JudgeAsync(Key[] keys, RevisionCheck revisions)
    {
        await CheckAsync(keys, "after the upgrade");
        for (var index = 0; index < Deployment.Count; index++)
        {
            await replicas.KillAsync(index);
        }

        for (var index = 0; index < Deployment.Count; index++)
        {
            replicas.Start(index, after);
        }

        await CheckAsync(keys, "after all were killed and started again");
        await revisions.CheckLeaseAsync();
        if (replicas.HasSample && await replicas.FindChangedSampleKeysAsync(0) is [_, ..] changed)
        {
            _progress.Problem($"these keys of the sample have changed: {string.Join(' ', changed)}");
        }

        if (_progress.Gap > LongestGap)
        {
            _progress.Problem($"no write was acknowledged for {_progress.Gap.TotalSeconds:0.0} s {_progress.GapEvent}");
        }

        foreach (var problem in _progress.Problems.Take(10))
        {
            Console.WriteLine($"      {problem}");
        }

        var well = _progress.Problems.IsEmpty;
        Console.WriteLine($"{(well ? "ok   " : "FAIL ")} {replicas.Name}: "
            + $"{_progress.Acknowledged} writes acknowledged to {keys.Length} keys, "
            + $"{_progress.Failed} failed without effect, {_progress.Unknown} unknown; "
            + $"longest time without an acknowledged write {_progress.Gap.TotalSeconds:0.00} s, {_progress.GapEvent}; "
            + (well ? "every one is there" : $"{_progress.Problems.Count} problems"));
        return well;
    }

    private async Task CheckAsync(Key[] keys, string when)
    {
        for (var index = 0; index < Deployment.Count; index++)
        {
            await replicas.UntilReadyAsync(index);
        }

        await Parallel.ForAsync(0, keys.Length, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (index, _) =>
        {
            var key = keys[index];
            var read = -1L;
            await Replicas.UntilAsync($"a read of {key.Name} from {replicas.Id(index % Deployment.Count)}",
                async () => (read = await replicas.ReadAsync(index % Deployment.Count, key.Name) ?? -1) >= 0);
            if (!key.MayHold(read))
            {
                _progress.Problem($"{when} {key.Name} holds {read}; {key} was written");
            }

            await CheckVersionsAsync(key, read, when);
        });
        await (_orders?.CheckAsync(when) ?? Task.CompletedTask);
    }

    /// <summary>Each replica's own state: the same versions, each value once and none left out.</summary>
    private async Task CheckVersionsAsync(Key key, long last, string when)
    {
        if (await replicas.FindCommonVersionsAsync(key.Name, text => _progress.Problem($"{when} {text}"))
            is not { } versions)
        {
            return;
        }

        var first = last - versions.Length + 1;
        if (!versions.SequenceEqual(versions.Select((_, place) => first + place)))
        {
            _progress.Problem($"{when} the versions of {key.Name} are {string.Join(' ', versions)}");
        }
    }
}

/// <summary>The upgrade cannot go on; the message is the line to print.</summary>
internal sealed class UpgradeException(string message) : Exception(message);
