using Paxi.Actors.Clients;

namespace Paxi.Node.Common;

/// <summary>Sends a command. The reply has the outcome, and no outcome throws an exception.</summary>
internal delegate Task<Reply> SendCommand(Command command, CancellationToken cancellation);
