namespace Paxi.Actors.StateMachines;

/// <summary>The counters of a deleted key or released lock that must not be reused after it is erased.</summary>
/// <param name="Revision">The revision of its deletion; 0 if it has none.</param>
/// <param name="Fence">The last fencing token of a released lock; otherwise 0.</param>
/// <param name="Sessions">Each session's highest executed or abandoned sequence number on the object.</param>
internal sealed record ObjectRemains(long Revision, long Fence, IReadOnlyList<KeyValuePair<ulong, long>> Sessions);

/// <summary>The sequence numbers of a session in one object.</summary>
/// <param name="Finished">The client waits for no command up to this one, in any object.</param>
/// <param name="Highest">The highest executed or abandoned command in this object.</param>
internal readonly record struct SessionNumbers(ulong Session, long Finished, long Highest);
