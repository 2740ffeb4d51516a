namespace Paxi.Bench.Papers;

/// <summary>Where the expected value of a row comes from.</summary>
internal enum PaperKind : byte
{
    /// <summary>A formula, applied to the round trips and message costs that the simulator is given.</summary>
    Model,

    /// <summary>A number that a paper prints.</summary>
    Published,

    /// <summary>Another measurement of this program. The row says only which of the two is larger.</summary>
    Ordering,
}

/// <summary>The result of comparing a measurement with its expected value.</summary>
internal enum PaperVerdict : byte
{
    /// <summary>Within the tolerance, and no difference is on record.</summary>
    Agrees,

    /// <summary>Outside the tolerance, as a <see cref="PaperDifference"/> records.</summary>
    Differs,

    /// <summary>Not measured, newly outside the tolerance, or a known difference has moved or disappeared.</summary>
    Unexpected,
}

/// <summary>A known difference between a measurement and its expected value.</summary>
/// <param name="Reason">Why they differ, in full sentences.</param>
/// <param name="Recorded">
/// The measurement on record, in the unit of the row; null when there is none for the seed of this run.
/// </param>
/// <param name="Drift">How far the measurement may move from the recorded one, as a fraction of that.</param>
internal sealed record PaperDifference(string Reason, double? Recorded, double Drift)
{
    internal PaperVerdict VerdictOf(PaperRow row)
    {
        if (Recorded is not { } recorded)
        {
            return row.IsWithin ? PaperVerdict.Agrees : PaperVerdict.Differs;
        }

        var isOnSameSide = (recorded > row.Expected) == (row.Measured > row.Expected);
        var isNear = Math.Abs(row.Measured - recorded) <= Drift * Math.Abs(recorded);
        return !row.IsWithin && isOnSameSide && isNear ? PaperVerdict.Differs : PaperVerdict.Unexpected;
    }
}
