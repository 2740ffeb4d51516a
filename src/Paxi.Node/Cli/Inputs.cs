using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Common;
using Paxi.TestKit.CommandLine;

namespace Paxi.Node.Cli;

/// <summary>
/// Creates the arguments and options of the subcommands. Each has a one-line description of its valid values, which
/// serves as both its help and its error message, so that the two always agree.
/// </summary>
internal static class Inputs
{
    public const int MaxMilliseconds = 3_600_000;
    public const double MaxSeconds = 1e6;

    public delegate bool Reader<T>(string text, out T value);

    public static Argument<string> Key() => new("KEY")
    {
        Description = $"the key, 1 to {KeyValueStore.MaxLargeKeyBytes} bytes of UTF-8",
        CustomParser = static result =>
        {
            var key = result.Tokens[0].Value;
            key = IsGivenWith(result, "--escaped") ? KeyText.Unescape(key) : key;
            if (key is null)
            {
                result.AddError(@"KEY has an invalid escape; write \\ for a backslash, and \udc80 to \udcff only "
                    + "for bytes that are not UTF-8");
                return "";
            }

            var bytes = KeyEncoding.GetByteCount(key);
            if (bytes > KeyValueStore.MaxLargeKeyBytes || (bytes == 0 && !IsGivenWith(result, "--prefix")))
            {
                result.AddError(
                    $"KEY must be 1 to {KeyValueStore.MaxLargeKeyBytes} bytes of UTF-8; this one has {bytes}");
            }

            return key;
        },
    };

    public static Option<bool> Escaped() => new("--escaped")
    {
        Description = @"KEY has JSON escapes; \udcff is the byte 0xFF",
        Arity = ArgumentArity.Zero,
    };

    public static Argument<string> Text(string name, string help) => new(name) { Description = help };

    public static Argument<string?> OptionalText(string name, string help) => new(name) { Description = help, Arity = ArgumentArity.ZeroOrOne };

    public static Argument<int> Zone() => Read<int>("ZONE", "the zone number",
        "a zone number",
        static (string text, out int zone) => int.TryParse(text, out zone) && zone is > 0 and <= ushort.MaxValue);

    public static Argument<ReplicaId> Replica(string name, string help) => Read<ReplicaId>(name, help,
        "a replica ID (zone.node), such as 1.1", TryReplica);

    public static Argument<ReplicaId[]> Replicas(string name, string help) => new(name)
    {
        Description = help,
        Arity = ArgumentArity.OneOrMore,
        CustomParser = result =>
        {
            var ids = new List<ReplicaId>();
            foreach (var token in result.Tokens)
            {
                if (!ReplicaId.TryParse(token.Value, out var id))
                {
                    result.AddError(
                        $"{name} must be a list of replica IDs (zone.node), such as 1.1; got {Quote(token.Value)}");
                    return [];
                }

                if (ids.Contains(id))
                {
                    result.AddError($"{name} has {id} twice; name each replica once");
                    return [];
                }

                ids.Add(id);
            }

            return [.. ids];
        },
    };

    /// <summary>How long a fault lasts.</summary>
    public static Argument<double> FaultTime() => Read<double>(
        "S",
        "the duration in seconds; with 0 or less, the fault has no time limit",
        "a number of seconds, as in 5 or 0.5 (0 or less: no time limit)", TrySeconds);

    public static Argument<double> Milliseconds() =>
        Read<double>(
            "MS", "the delay in milliseconds", $"a number of milliseconds, 0 to {MaxMilliseconds}", TryMilliseconds);

    public static Argument<double> Probability() =>
        Read<double>("P", "the probability that a message is dropped, 0 to 1", "a probability, 0 to 1", TryProbability);

    public static Option<string?> Config() =>
        new("--config") { Description = "the cluster's configuration file (default: cluster.hocon)", HelpName = "F" };

    public static Option<bool> SingleVoter() => new("--single-voter")
    {
        Description = "state that the cluster is new, although only one initial voter can confirm it",
    };

    public static Option<bool> Json(string help = "print the result as one JSON object") =>
        new("--json") { Description = help, Arity = ArgumentArity.Zero };

    public static Option<ReplicaId?> Id(string help) => Optional<ReplicaId>("--id", "Z.N", help,
        "a replica ID (zone.node), such as 1.1", TryReplica);

    public static Option<ReplicaId?> OwnId(string help)
    {
        var option = new Option<ReplicaId?>("--id") { Description = help, HelpName = "Z.N" };
        option.CustomParser = result =>
        {
            var text = result.Tokens[0].Value;
            if (!text.EndsWith(HostNameId.Suffix, StringComparison.Ordinal))
            {
                return Convert<ReplicaId>(result, "--id", "a replica ID (zone.node), such as 1.1", TryReplica);
            }

            var id = HostNameId.Resolve(text, HostNameId.HostName);
            if (id is null)
            {
                result.AddError($"--id {Quote(text)} needs a zone number, and a host name that ends like paxi-0; "
                    + $"this host is {Quote(HostNameId.HostName)}");
            }

            return id;
        };
        return option;
    }

    public static Option<TimeSpan?> Timeout(string? help = null) => Optional<TimeSpan>(
        "--timeout", "S", help ?? "the timeout in seconds (default: the setting client.timeout)",
            "a number of seconds, 0.001 to 3600", TryTimeout);

    public static Option<ReadMode?> ReadMode()
    {
        var option = Optional<ReadMode>(
            "--read", "MODE",
            "the read mode: log, leader, quorum or any (default: paxi.read in the configuration)",
            "log, leader, quorum or any", TryReadMode);
        option.CompletionSources.Clear();
        option.CompletionSources.Add("any", "leader", "log", "quorum");
        return option;
    }

    public static Option<string?> Choice(string name, string placeholder, string help, params string[] choices)
    {
        var option = new Option<string?>(name) { Description = help, HelpName = placeholder };
        option.CustomParser = result =>
        {
            var text = result.Tokens[0].Value;
            if (!choices.Contains(text, StringComparer.Ordinal))
            {
                result.AddError($"{name} must be {OneOf(choices)}; got {Quote(text)}");
            }

            return text;
        };
        option.CompletionSources.Add(choices);
        return option;
    }

    public static Option<string?> Word(string name, string placeholder, string help) => new(name) { Description = help, HelpName = placeholder };

    public static Option<int?> Number(string name, string placeholder, string help, int min, int max) => Optional<int>(
        name, placeholder, help, string.Create(CultureInfo.InvariantCulture, $"a whole number, {min} to {max}"),
        (string text, out int value) =>
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value) && value >= min && value <= max);

    public static Option<ulong?> Seed() =>
        Optional<ulong>("--seed", "N", "run once, with this seed", "a whole number, 0 or more", TrySeed);

    public static Option<(ulong First, ulong Last)?> Seeds() => Optional<(ulong First, ulong Last)>(
        "--seeds", "A..B", "run once with each seed in this range",
        "an ascending range of whole numbers, such as 1..100 (at most 10 million seeds)", TrySeeds);

    public static string OneOf(IReadOnlyList<string> choices) => ValueText.OneOf(choices);

    /// <summary>The text in quotes, on one line, cut when it is long.</summary>
    public static string Quote(string text)
    {
        const int max = 60;
        return $"'{ValueText.Escape(text.Length <= max ? text : string.Concat(text.AsSpan(0, max), "…"))}'";
    }

    public static Argument<T> Read<T>(string name, string help, string mayBe, Reader<T> reader)
        where T : struct => new(name)
        {
            Description = help,
            CustomParser = result => Convert(result, name, mayBe, reader),
        };

    public static Option<T?> Optional<T>(string name, string placeholder, string help, string mayBe, Reader<T> reader)
        where T : struct => new(name)
        {
            Description = help,
            HelpName = placeholder,
            CustomParser = result => Convert(result, name, mayBe, reader),
        };

    private static T Convert<T>(ArgumentResult result, string name, string mayBe, Reader<T> reader)
        where T : struct
    {
        var text = result.Tokens[0].Value;
        if (!reader(text, out var value))
        {
            result.AddError($"{name} must be {mayBe}; got {Quote(text)}");
        }

        return value;
    }

    private static bool TryReplica(string text, out ReplicaId id) => ReplicaId.TryParse(text, out id);

    private static bool TrySeed(string text, out ulong seed) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out seed);

    private static bool TrySeeds(string text, out (ulong First, ulong Last) seeds)
    {
        seeds = default;
        try
        {
            seeds = SimulateOptions.ParseSeeds(text);
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    private static bool TrySeconds(string text, out double seconds) =>
        Durations.TryParse(text, -MaxSeconds, MaxSeconds, out seconds);

    private static bool TryMilliseconds(string text, out double milliseconds) => TryDouble(text, 0, MaxMilliseconds, out milliseconds);

    private static bool TryProbability(string text, out double probability) => TryDouble(text, 0, 1, out probability);

    private static bool TryTimeout(string text, out TimeSpan time)
    {
        var good = Durations.TryParse(text, 0.001, 3600, out var seconds);
        time = good ? TimeSpan.FromSeconds(seconds) : default;
        return good;
    }

    private static bool TryReadMode(string text, out ReadMode mode)
    {
        (var good, mode) = text switch
        {
            "log" => (true, Actors.Commands.ReadMode.Log),
            "leader" => (true, Actors.Commands.ReadMode.Leader),
            "quorum" => (true, Actors.Commands.ReadMode.Quorum),
            "any" => (true, Actors.Commands.ReadMode.Any),
            _ => (false, default),
        };
        return good;
    }

    private static bool TryDouble(string text, double min, double max, out double value) =>
        double.TryParse(text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out value) &&
        value >= min && value <= max;

    private static bool IsGivenWith(ArgumentResult argument, string option) => argument.Parent is CommandResult command
        && command.Children.Any(
            child => child is OptionResult { Implicit: false } given && given.Option.Name == option);
}
