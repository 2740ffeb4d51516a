namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The feature levels at which wpaxos treats transactions differently.</summary>
internal static class Levels
{
    /// <summary>The highest level at which transactions are refused.</summary>
    public const int WithoutTransactions = 5;

    public const int TwoPhase = 6;

    public const int OneRound = 7;
}
