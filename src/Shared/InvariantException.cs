using System.Globalization;

namespace Paxi.Shared;

/// <summary>
/// A role has reached a state that its protocol rules out. The role stops before it stores or sends anything further,
/// and the replica stays stopped until an operator restarts it. Bad input is refused instead, and never causes this.
/// </summary>
/// <param name="rule">The invariant, such as "a promise never decreases".</param>
/// <param name="found">The values that violate it.</param>
internal sealed class InvariantException(string rule, FormattableString found) : InvalidOperationException(
    $"{Prefix}{rule}, but {found.ToString(CultureInfo.InvariantCulture)}. This is a bug in Paxi; "
    + "please report it with the replica's log.")
{
    public const string Prefix = "Invariant violated: ";

    /// <summary>Returns the violation that caused a failure, or null if it has another cause.</summary>
    /// <remarks>
    /// The message identifies it, because each assembly has its own copy of this type, and protocols that use only the
    /// public API have none.
    /// </remarks>
    public static Exception? FindIn(Exception? failure) => failure is null
        || (failure is InvalidOperationException && failure.Message.StartsWith(Prefix, StringComparison.Ordinal))
            ? failure
            : FindIn(failure.InnerException);
}
