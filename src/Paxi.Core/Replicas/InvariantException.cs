using System.Globalization;

namespace Paxi.Actors.Replicas;

/// <summary>A violated invariant of Paxi's own code.</summary>
/// <param name="rule">The invariant, such as "a promise never decreases".</param>
/// <param name="found">The values that violate it.</param>
internal sealed class InvariantException(string rule, FormattableString found) : InvariantViolationException(
    $"{rule}, but {found.ToString(CultureInfo.InvariantCulture)}. This is a bug in Paxi; "
    + "please report it with the replica's log.");
