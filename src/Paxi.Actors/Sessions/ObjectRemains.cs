using System.ComponentModel;

namespace Paxi.Actors.StateMachines;

/// <summary>The numbers of an object that must not repeat after it is erased.</summary>
/// <param name="Revision">The revision of its deletion; 0 if it has none.</param>
/// <param name="Fence">The last fencing token of a released lock; otherwise 0.</param>
/// <param name="Sessions">The highest sequence number that each session has executed or given up there.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ObjectRemains(long Revision, long Fence, IReadOnlyList<KeyValuePair<ulong, long>> Sessions);
