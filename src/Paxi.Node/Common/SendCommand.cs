using Paxi.Actors.Clients;

namespace Paxi.Node.Rest;

/// <summary>Sends a command; the reply tells how it ended, and nothing is thrown for an outcome.</summary>
internal delegate Task<Reply> SendCommand(Command command, CancellationToken cancellation);
