namespace Paxi.Actors.Wire;

/// <summary>
/// A control-plane message, such as a request from an operator's tool or its answer. These messages are rare, so they
/// travel outside an envelope and are serialized by Hyperion. The type must be plain data and be listed in
/// <c>KernelMessages.Control</c>, or the receiver rejects it.
/// </summary>
internal interface IControlMessage;

/// <summary>
/// A control-plane message that changes how a replica works. It is accepted from the network only if <c>paxi.admin</c>
/// is on.
/// </summary>
internal interface IAdminMessage : IControlMessage;
