using System.Globalization;

namespace Paxi.Shared;

/// <summary>
/// A role has reached a state that its protocol rules out. The role stops before it stores or sends anything further,
/// and the replica stays stopped until an operator restarts it. Bad input is refused instead, and never causes this.
/// </summary>
/// <param name="rule">The invariant, such as "a promise never decreases".</param>
/// <param name="found">The values that violate it.</param>
internal sealed class InvariantException(string rule, FormattableString found) : InvalidOperationException(
    $"Invariant violated: {rule}, but {found.ToString(CultureInfo.InvariantCulture)}. This is a bug in Paxi; "
    + "please report it with the replica's log.")
{
    /// <summary>Returns the violation that caused a failure, or null if it has another cause.</summary>
    /// <remarks>Each assembly that compiles this file has its own copy of the type, so names are compared.</remarks>
    public static Exception? FindIn(Exception? failure) =>
        failure is null || failure.GetType().FullName == typeof(InvariantException).FullName
            ? failure
            : FindIn(failure.InnerException);
}
