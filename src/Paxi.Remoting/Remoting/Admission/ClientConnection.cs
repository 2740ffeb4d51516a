using Akka.Actor;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A connection to a peer that may send only client messages. Akka never gets the peer's original frames, only
/// re-encoded ones that <see cref="ClientFilter"/> has accepted.
/// </summary>
/// <param name="filter">The filter with the peer's permissions.</param>
internal sealed class ClientConnection(SocketConnection connection, ClientFilter filter, Address alias, Address claimed)
    : AliasedConnection(connection, alias, claimed)
{
    private readonly string _own = UriOf(connection.LocalAddress);

    protected override AkkaMessage? Screen(AkkaMessage message)
    {
        var (passed, answer) = filter.Check(message);
        if (answer is { } denial && AkkaMessage.PathOf(message.Sender).Length > 0)
        {
            Send(new AkkaMessage(message.Sender, denial, ""));
        }

        return passed is { } accepted ? new AkkaMessage(_own + accepted.Path, accepted.Payload, message.Sender) : null;
    }

    protected override void Report(WireFormatException fault) => filter.ReportStray(fault.Message);
}
