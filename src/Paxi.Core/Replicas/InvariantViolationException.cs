namespace Paxi.Actors.Replicas;

/// <summary>
/// Thrown by a role that has reached a state which its protocol rules out. The replica logs the message, stops all
/// roles, and stays stopped until an operator restarts it. After other exceptions, the roles restart from the journal.
/// </summary>
/// <remarks>Do not throw it for invalid input from a client or a peer. Refuse that input instead.</remarks>
/// <param name="message">The rule and the values that violate it. "Invariant violated: " is put before it.</param>
public class InvariantViolationException(string message) : InvalidOperationException(Prefix + message)
{
    private const string Prefix = "Invariant violated: ";

    /// <summary>Returns the violation that caused a failure, or null if it has another cause.</summary>
    internal static Exception? FindIn(Exception? failure) => failure switch
    {
        null or InvariantViolationException => failure,
        _ => FindIn(failure.InnerException),
    };
}
