namespace Paxi.Actors.Quorums;

/// <summary>
/// A quorum system is invalid: a size is out of range, or a phase-1 and a phase-2 quorum do not intersect. The message
/// is one line and shows both quorums.
/// </summary>
internal sealed class QuorumException(string message) : ArgumentException(message);
