namespace Paxi.Processes.Tests.Robustness;

/// <summary>A violation of the named check.</summary>
internal sealed record Finding(string Check, string Message)
{
    public override string ToString() => $"{Check}: {Message}";
}
