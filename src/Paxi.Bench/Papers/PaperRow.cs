namespace Paxi.Bench.Papers;

/// <summary>The required relation between a measurement and its expected value.</summary>
internal enum PaperRelation : byte
{
    /// <summary>Equal within the tolerance.</summary>
    Equal,

    /// <summary>At most the expected value plus the tolerance.</summary>
    AtMost,

    /// <summary>At least the expected value minus the tolerance.</summary>
    AtLeast,
}

/// <summary>A measurement and its expected value, which a source states or implies.</summary>
/// <param name="Source">Paper and section or figure.</param>
/// <param name="What">A description of the measurement.</param>
/// <param name="Unit">The unit of both values and the tolerance, such as ms, /s or ratio.</param>
/// <param name="Tolerance">The allowed absolute difference.</param>
internal sealed record PaperRow(
    string Source, string What, string Unit, double Expected, double Measured, double Tolerance, PaperRelation Relation = PaperRelation.Equal)
{
    /// <summary>The row's position in a chart; null if it is not drawn.</summary>
    public PaperPlace? Place { get; init; }

    /// <summary>Where <see cref="Expected"/> comes from.</summary>
    public PaperKind Kind { get; init; }

    /// <summary>Null when the row is expected to be within its tolerance.</summary>
    public PaperDifference? KnownDifference { get; init; }

    /// <summary>Only <see cref="PaperVerdict.Unexpected"/> fails a run.</summary>
    public PaperVerdict Verdict => !double.IsFinite(Difference) ? PaperVerdict.Unexpected
        : KnownDifference?.VerdictOf(this) ?? (IsWithin ? PaperVerdict.Agrees : PaperVerdict.Unexpected);

    public double Difference => Measured - Expected;

    /// <summary>Whether the measurement is within the tolerance. A missing one (NaN) never is.</summary>
    public bool IsWithin => Relation switch
    {
        PaperRelation.AtMost => Measured <= Expected + Tolerance,
        PaperRelation.AtLeast => Measured >= Expected - Tolerance,
        _ => Math.Abs(Difference) <= Tolerance,
    };
}

/// <summary>The size and the seed of the experiments.</summary>
/// <param name="IsQuick">
/// Uses fewer clients and shorter runs, for tests. Tolerances widen only by the larger sampling error.
/// </param>
internal sealed record PaperScale(bool IsQuick, ulong Seed = 1)
{
    public T Choose<T>(T quick, T full) => IsQuick ? quick : full;
}

/// <summary>A group of related experiments.</summary>
/// <param name="Name">The name for <c>--only</c>.</param>
internal sealed record PaperSection(string Name, string Title, Func<PaperScale, CancellationToken, PaperFindings> Run);
