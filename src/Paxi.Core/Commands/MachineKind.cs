namespace Paxi.Actors.Commands;

/// <summary>
/// The kind of state machine for which a client has encoded the commands of a request. Their bytes do not show it,
/// because a custom state machine may use any encoding. The numbers are part of the wire format.
/// </summary>
internal enum MachineKind : byte
{
    /// <summary>The request only opens a session, or is from a client of the previous release (1f541300).</summary>
    Unstated = 0,
    Store = 1,
    Custom = 2,
}
