using System.Globalization;

namespace Paxi.Shared;

/// <summary>
/// A role has reached a state that its protocol rules out. The role stops before it stores or sends anything further,
/// and the replica starts its roles again from the journal. Bad input is refused instead, and never causes this.
/// </summary>
/// <param name="rule">The invariant, such as "a promise never decreases".</param>
/// <param name="found">The values that violate it.</param>
internal sealed class InvariantException(string rule, FormattableString found) : InvalidOperationException(
    $"Invariant violated: {rule}, but {found.ToString(CultureInfo.InvariantCulture)}. This is a bug in Paxi; "
    + "please report it with the replica's log.");
