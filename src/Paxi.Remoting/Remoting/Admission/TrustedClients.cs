using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Opens an <see cref="AliasedConnection"/> for each client that may send any message. Unlike those of other clients,
/// its messages are not decoded here. Thread-safe.
/// </summary>
/// <remarks>
/// An application may also watch an actor of the replica. Akka numbers such system messages for each address, across
/// connections, and quarantines a peer that loses count. So the first one ends the connection. Akka sends it again
/// on the next connection, which gets no alias.
/// </remarks>
internal sealed class TrustedClients(ILoggingAdapter log)
{
    private const int MaxWatchers = 4096;

    /// <summary>The UIDs of the actor systems that have sent a system message.</summary>
    private readonly ConcurrentDictionary<ulong, byte> _watchers = new();
    private readonly ILoggingAdapter _log = log;

    public bool NeedsOwnAddress(AkkaHandshake client) => _watchers.ContainsKey(client.Uid);

    /// <summary>The alias takes the client's scheme, which includes any transport adapters.</summary>
    public AliasedConnection Open(SocketConnection connection, Address alias, AkkaHandshake client) =>
        new Connection(this, connection, alias.WithProtocol(client.Origin.Protocol), client);

    private void AddWatcher(ulong uid)
    {
        if (_watchers.Count >= MaxWatchers)
        {
            _watchers.Clear();
        }

        _watchers.TryAdd(uid, 0);
    }

    private sealed class Connection(TrustedClients owner, SocketConnection socket, Address alias, AkkaHandshake client)
        : AliasedConnection(socket, alias, client.Origin)
    {
        protected override AkkaMessage? Screen(AkkaMessage message)
        {
            if (message.Sequence == AkkaMessage.NoSequence)
            {
                return message;
            }

            owner.AddWatcher(client.Uid);
            AskToReconnect();
            return null;
        }

        protected override void Report(WireFormatException fault) =>
            owner._log.Warning(SocketConnection.NoFrame, RemoteAddress.Host);
    }
}
