using System.Reflection;
using Xunit;
using Xunit.Sdk;

namespace Paxi.Tests;

/// <summary>The switch that repeats scenarios with more seeds and protocols. CONTRIBUTING.md says when.</summary>
internal static class ExtendedRun
{
    public static bool IsOn { get; } = Environment.GetEnvironmentVariable("PAXI_EXTENDED") is { Length: > 0 };

    /// <summary>Some of these tests are also measurements.</summary>
    public static string? SkipReason =>
        IsOn || MeasurementSwitch.IsOn ? null : "This test is in the part 'extended'. Set PAXI_EXTENDED=1.";

    /// <summary>Whether a slow scenario runs with this protocol. A usual run has those for deployment.</summary>
    public static bool IncludesProtocol(string name) => IsOn || name is "paxos" or "raft" or "wpaxos";

    /// <summary>The number of repetitions in this run.</summary>
    public static int Count(int usual, int extended) => IsOn ? extended : usual;

    /// <summary>Returns the seeds from 1 to <paramref name="usual"/>, or to <paramref name="extended"/>.</summary>
    /// <param name="isCovered">
    /// Whether the seeds so far have exercised what the test requires. Until they have, a usual run continues into the
    /// extended range, so a change that alters what the first seeds do does not fail the test.
    /// </param>
    public static IEnumerable<ulong> Seeds(ulong usual, ulong extended, Func<bool>? isCovered = null)
    {
        for (var seed = 1UL; seed <= extended && (IsOn || seed <= usual || isCovered?.Invoke() == false); seed++)
        {
            yield return seed;
        }
    }
}

/// <summary>A test that is skipped unless <c>PAXI_EXTENDED</c> or <c>PAXI_MEASURE</c> is set.</summary>
internal sealed class ExtendedFactAttribute : FactAttribute
{
    public ExtendedFactAttribute() => Skip = ExtendedRun.SkipReason;
}

/// <inheritdoc cref="ExtendedFactAttribute"/>
internal sealed class ExtendedTheoryAttribute : TheoryAttribute
{
    public ExtendedTheoryAttribute() => Skip = ExtendedRun.SkipReason;
}

/// <summary>Like <see cref="InlineDataAttribute"/>, for a case that only an extended run includes.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class ExtendedDataAttribute : DataAttribute
{
    private readonly object?[] _arguments;

    public ExtendedDataAttribute(params object?[] arguments)
    {
        _arguments = arguments;
        Skip = ExtendedRun.SkipReason;
    }

    public override IEnumerable<object?[]> GetData(MethodInfo testMethod) => [_arguments];
}
