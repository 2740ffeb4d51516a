namespace Paxi.Core.Compatibility;

/// <summary>Recognizes the errors that earlier releases identify only by their text.</summary>
internal static class OldErrors
{
    /// <summary>A protocol that was written for release 0.4.0 marks a violation only by this prefix.</summary>
    public static bool IsInvariantViolation(Exception failure) => failure is InvalidOperationException
        && failure.Message.StartsWith("Invariant violated: ", StringComparison.Ordinal);
}
