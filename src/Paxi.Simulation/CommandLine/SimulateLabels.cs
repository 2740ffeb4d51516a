namespace Paxi.TestKit.CommandLine;

/// <summary>The labels in the simulator's report that the command line needs for its layout.</summary>
internal static class SimulateLabels
{
    public const string Exercised = "exercised:";
}
