using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors;
using Paxi.Node.Common;

namespace Paxi.Bench.Runs;

internal enum FaultKind
{
    /// <summary>The process ends at once, by SIGKILL.</summary>
    Kill,

    /// <summary>A process that was killed is started again.</summary>
    Restart,

    /// <summary>Some replicas are cut off from all others.</summary>
    Partition,

    /// <summary>All messages that a replica sends are delayed.</summary>
    Slow,

    /// <summary>A fraction of the messages that a replica sends is lost.</summary>
    Flaky,
}

/// <summary>The replicas that a fault affects.</summary>
/// <param name="Role">"leader", "owner" or "killed" (all killed replicas); null for <paramref name="Ids"/>.</param>
internal readonly record struct FaultTarget(string? Role, ImmutableArray<ReplicaId> Ids)
{
    public const string Leader = "leader";
    public const string Owner = "owner";
    public const string Killed = "killed";

    public override string ToString() => Role ?? string.Join(',', Ids);
}

/// <summary>One line of a script.</summary>
/// <param name="At">The time since the measurement began.</param>
/// <param name="For">How long it lasts; null for a kill or restart.</param>
/// <param name="Amount">The delay in milliseconds for a slow link, or the loss rate for a flaky one.</param>
internal sealed record FaultStep(TimeSpan At, FaultKind Kind, FaultTarget Target, TimeSpan? For = null, double Amount = 0)
{
    public override string ToString() => Kind switch
    {
        FaultKind.Partition => $"partition {Target}",
        FaultKind.Slow => string.Create(CultureInfo.InvariantCulture, $"slow {Target} {Amount:0.###} ms"),
        FaultKind.Flaky => string.Create(CultureInfo.InvariantCulture, $"flaky {Target} {Amount:0.###}"),
        _ => $"{Kind.ToString().ToLowerInvariant()} {Target}",
    };
}

/// <summary>Parses the scripts of <c>--faults</c> and <c>--script</c>.</summary>
internal static class FaultScript
{
    /// <summary>The syntax of the steps, for help and error messages.</summary>
    public const string Forms = "5s kill leader|owner|Z.N; 10s restart [Z.N]; 5s partition Z.N,Z.N for 3s; 5s slow Z.N|leader 50ms for 3s; 5s flaky Z.N|leader 0.3 for 3s";

    private static readonly string[] Kinds = ["kill", "restart", "partition", "slow", "flaky"];

    /// <summary>Returns the steps in time order. Semicolons or newlines separate them; # starts a comment.</summary>
    /// <param name="length">The length of the measurement, within which every step must start.</param>
    /// <exception cref="UsageException">A step is invalid. The message names it and the valid forms.</exception>
    public static IReadOnlyList<FaultStep> Parse(string text, IReadOnlyList<ReplicaId> members, TimeSpan length)
    {
        var steps = text.Split('\n', '\r')
            .Select(static line => line.Split('#')[0])
            .SelectMany(static line => line.Split(';'))
            .Select(static step => step.Trim())
            .Where(static step => step.Length > 0)
            .Select(step => ParseStep(step, members, length))
            .OrderBy(static step => step.At)
            .ToArray();
        CheckKillsAndRestarts(steps);
        return steps.Length > 0 ? steps
            : throw new UsageException($"--faults: the script has no faults; the syntax is {Forms}");
    }

    /// <summary>Rejects restarting a running replica, and kills or link faults at one known to be down.</summary>
    private static void CheckKillsAndRestarts(IEnumerable<FaultStep> steps)
    {
        var killed = new HashSet<ReplicaId>();
        // The number of killed leaders and owners, whose IDs are known only at run time.
        var others = 0;
        foreach (var step in steps)
        {
            if (step.Kind == FaultKind.Kill)
            {
                others += step.Target.Role is null ? 0 : 1;
                foreach (var id in step.Target.Ids)
                {
                    _ = killed.Add(id) ? id : throw new UsageException(
                        $"--faults: '{step}' at {step.At.TotalSeconds:0.###}s is invalid: {id} is already killed");
                }
            }
            else if (step.Kind == FaultKind.Restart && step.Target.Role is not null)
            {
                _ = killed.Count + others > 0 ? killed : throw new UsageException(
                    $"--faults: the restart at {step.At.TotalSeconds:0.###}s is invalid: no replica is down");
                (others, _) = (0, killed.RemoveWhere(static _ => true));
            }
            else if (step.Kind == FaultKind.Restart)
            {
                foreach (var id in step.Target.Ids)
                {
                    others -= killed.Remove(id) ? 0 : 1;
                    _ = others >= 0 ? id : throw new UsageException(
                        $"--faults: '{step}' at {step.At.TotalSeconds:0.###}s is invalid: {id} is running");
                }
            }
            else if (step.Kind != FaultKind.Partition && step.Target.Ids.Any(killed.Contains))
            {
                throw new UsageException($"--faults: '{step}' at {step.At.TotalSeconds:0.###}s is invalid: "
                    + $"{step.Target.Ids.First(killed.Contains)} is down");
            }
        }
    }

    private static FaultStep ParseStep(string step, IReadOnlyList<ReplicaId> members, TimeSpan length)
    {
        var joined = string.Join(',', step.Split(',', StringSplitOptions.TrimEntries));
        var words = new Queue<string>(joined.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        if (words.Peek() == "at")
        {
            words.Dequeue();
        }

        var at = Time(step, Word(step, words), "5s");
        if (at >= length)
        {
            throw new UsageException(
                $"--faults: '{step}' must start before the end of the run at {length.TotalSeconds:0.###}s");
        }

        var action = Word(step, words);
        var kind = Array.IndexOf(Kinds, action) is >= 0 and var index
            ? (FaultKind)index
            : throw new UsageException(
                $"--faults: '{step}': unknown fault {action}; expected one of: {string.Join(", ", Kinds)}");
        var target = kind == FaultKind.Restart && words.Count == 0 ? new FaultTarget(FaultTarget.Killed, []) : Target(step, Word(step, words), kind, members);
        var amount = kind switch
        {
            FaultKind.Slow => Time(step, Word(step, words), "50ms").TotalMilliseconds,
            FaultKind.Flaky => Part(step, Word(step, words)),
            _ => 0,
        };
        TimeSpan? duration = null;
        if (kind is FaultKind.Partition or FaultKind.Slow or FaultKind.Flaky)
        {
            duration = Word(step, words) == "for" ? Time(step, Word(step, words), "5s") : throw Wrong(step);
            if (duration <= TimeSpan.Zero)
            {
                throw new UsageException($"--faults: '{step}' must last longer than 0s");
            }
        }

        return words.Count == 0 ? new FaultStep(at, kind, target, duration, amount) : throw Wrong(step);
    }

    private static FaultTarget Target(string step, string word, FaultKind kind, IReadOnlyList<ReplicaId> members)
    {
        if (word is FaultTarget.Leader or FaultTarget.Owner)
        {
            return kind == FaultKind.Restart
                ? throw new UsageException(
                    $"--faults: '{step}' must name replicas by ID, or name none to restart all killed replicas")
                : new FaultTarget(word, []);
        }

        var ids = ImmutableArray.CreateBuilder<ReplicaId>();
        foreach (var part in word.Split(','))
        {
            if (!ReplicaId.TryParse(part, null, out var id) || !members.Contains(id))
            {
                throw new UsageException($"--faults: '{step}': unknown replica {part}; expected one of: leader, owner, "
                    + $"{string.Join(", ", members)}");
            }

            ids.Add(id);
        }

        return kind == FaultKind.Partition && ids.Distinct().Count() == members.Count
            ? throw new UsageException(
                $"--faults: '{step}' must leave at least one replica on the other side of the partition")
            : new FaultTarget(null, [.. ids.Distinct()]);
    }

    private static string Word(string step, Queue<string> words) => words.TryDequeue(out var word) ? word : throw Wrong(step);

    private static TimeSpan Time(string step, string word, string example)
    {
        var (unit, seconds) = word.EndsWith("ms", StringComparison.Ordinal) ? ("ms", 0.001) : ("s", 1);
        return word.EndsWith(unit, StringComparison.Ordinal)
            && double.TryParse(word[..^unit.Length], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number) && number <= 1e6
            ? TimeSpan.FromSeconds(number * seconds)
            : throw new UsageException($"--faults: '{step}': '{word}' is not a time such as {example}");
    }

    private static double Part(string step, string word) =>
        double.TryParse(word, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var part) && part is > 0 and <= 1
            ? part
            : throw new UsageException($"--faults: '{step}': '{word}' is not a fraction from 0 to 1");

    private static UsageException Wrong(string step) =>
        new($"--faults: '{step}' is not a valid fault; the syntax is {Forms}");
}
