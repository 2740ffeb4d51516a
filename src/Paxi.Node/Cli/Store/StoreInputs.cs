using System.CommandLine;
using System.Globalization;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>The arguments and options that name ranges, revisions and leases.</summary>
internal static class StoreInputs
{
    public const string NeedsTotalOrder = "this needs a protocol with a total order, such as paxos, and not wpaxos";

    private const string Positive = "a whole number, 1 or more";

    public static Option<bool> Flag(string name, string help) =>
        new(name) { Description = help, Arity = ArgumentArity.Zero };

    public static Option<long?> Number(string name, string placeholder, string help) =>
        Inputs.Optional<long>(name, placeholder, help, Positive, TryPositive);

    public static Argument<long> Revision(string help) => Inputs.Read<long>("REVISION", help, Positive, TryPositive);

    public static Option<long?> Lease(string help) =>
        Inputs.Optional<long>("--lease", "ID", help, LeaseText.Id, LeaseText.TryId);

    public static Option<TimeSpan?> TimeToLive(string help) =>
        Inputs.Optional<TimeSpan>("--ttl", "S", help, Durations.TimeToLive, Durations.TryTimeToLive);

    public static KeyRange Range(string key, bool isPrefix) => isPrefix ? KeyRange.Prefix(key) : KeyRange.Of(key);

    /// <exception cref="UsageException">Both are given.</exception>
    public static void CheckApart(ParseResult parsed, Option one, params Option[] others)
    {
        if (IsGiven(parsed, one) && others.FirstOrDefault(other => IsGiven(parsed, other)) is { } other)
        {
            throw new UsageException($"{one.Name} and {other.Name} cannot be used together");
        }
    }

    /// <exception cref="UsageException">One of <paramref name="options"/> is given without it.</exception>
    public static void CheckNeeded(ParseResult parsed, Option needed, params Option[] options)
    {
        if (!IsGiven(parsed, needed) && options.FirstOrDefault(option => IsGiven(parsed, option)) is { } alone)
        {
            throw new UsageException($"{alone.Name} needs {needed.Name}");
        }
    }

    private static bool IsGiven(ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };

    private static bool TryPositive(string text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number > 0;
}
