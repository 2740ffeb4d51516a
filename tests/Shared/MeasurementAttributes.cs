using Xunit;

namespace Paxi.Tests;

/// <summary>The environment variable that turns on the tests that measure speed or memory.</summary>
internal static class MeasurementSwitch
{
    public static bool IsOn { get; } = Environment.GetEnvironmentVariable("PAXI_MEASURE") is not null;

    public static string? SkipReason => IsOn ? null : "This is a measurement. Set PAXI_MEASURE=1 to run it.";
}

/// <summary>A test that is skipped unless <c>PAXI_MEASURE</c> is set.</summary>
internal sealed class MeasurementFactAttribute : FactAttribute
{
    public MeasurementFactAttribute() => Skip = MeasurementSwitch.SkipReason;
}

/// <inheritdoc cref="MeasurementFactAttribute"/>
internal sealed class MeasurementTheoryAttribute : TheoryAttribute
{
    public MeasurementTheoryAttribute() => Skip = MeasurementSwitch.SkipReason;
}
