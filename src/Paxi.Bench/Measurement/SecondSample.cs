namespace Paxi.Bench.Runs;

/// <summary>What ended in one second.</summary>
/// <param name="P50">Milliseconds; 0 when nothing was done.</param>
/// <param name="P99">Milliseconds; 0 when nothing was done.</param>
public readonly record struct SecondSample(int Second, long Operations, long Errors, long Unknown, double P50, double P99);
