using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>
/// The transport of a <see cref="ClientActor"/>. It tells the sessions when a connection closes or is saturated, and
/// when the replicas change. It also finds out why no replica answers.
/// </summary>
internal sealed class ClientConnections
{
    private readonly IClientTransport _transport;
    private readonly IActorContext _actor;
    private readonly IActorRef _client;

    /// <summary>Null in the simulator, which has no addresses.</summary>
    private readonly AkkaTransport? _remote;

    /// <summary>Null once a replica has answered, and if the transport explains its failures itself.</summary>
    private AddressDiagnosis? _diagnosis;

    /// <param name="actor">The client actor's context. It passes unknown messages to <see cref="Handle"/>.</param>
    public ClientConnections(IClientTransport transport, IActorContext actor)
    {
        _transport = transport;
        _actor = actor;
        _client = actor.Self;
        _remote = (transport as MemberTransport)?.Remote ?? transport as AkkaTransport;
        if (_remote is not null)
        {
            actor.System.EventStream.Subscribe(_client, typeof(DisassociatedEvent));
            actor.System.EventStream.Subscribe(_client, typeof(ConnectionSaturated));
        }

        if (_remote?.Probe is { } probe)
        {
            _diagnosis = new AddressDiagnosis(probe, actor.GetLogger());
        }
    }

    /// <inheritdoc cref="IRequestSink.ConnectionError"/>
    public string? Error => _remote?.Mismatch ?? TransportError ?? _diagnosis?.Error;

    /// <inheritdoc cref="IRequestSink.IsClusterReplaced"/>
    public bool IsClusterReplaced => _remote is { IsClusterReplaced: true };

    /// <summary>The replicas and their addresses, for the status; null if the list never changes.</summary>
    public string? Members => (_transport as MemberTransport)?.ToString();

    private string? TransportError =>
        RemoteAccess.Find(_actor.System) is { } access ? access.Rejection?.Message ?? access.Unreached : null;

    /// <summary>Begins to look for the replicas, unless their list never changes.</summary>
    public void Start(ClientSettings settings) => (_transport as MemberTransport)?.Start(_actor, settings.Timeout);

    public void Send(ReplicaId to, ClientRequests requests) => _transport.Send(to, requests, _client);

    /// <summary>A replica has answered, so the addresses need no diagnosis.</summary>
    public void OnAnswered() => _diagnosis = null;

    /// <summary>Probes the addresses if commands wait, and no replica has ever answered.</summary>
    public void DiagnoseIfSilent(SessionPool sessions, long now)
    {
        if (_diagnosis is not null && sessions.All.Any(static session => session.Bytes > 0))
        {
            _diagnosis.Probe(_client, now);
        }
    }

    /// <returns>False if the message is not about the connections.</returns>
    public bool Handle(object message, SessionPool sessions, long now)
    {
        // The first session calls Start. A message of the search before that is left from a restart of the actor.
        var isStarted = sessions.All.Count > 0;
        switch (message)
        {
            case DisassociatedEvent closed:
                OnDisconnected(closed.RemoteAddress, sessions, now);
                return true;
            case ConnectionSaturated connection:
                OnSaturated(connection, sessions, now);
                return true;
            case MemberList list when isStarted:
                var positions = ((MemberTransport)_transport).Replace(list.Members, _actor);
                sessions.OnReplicasChanged(list, positions, now);
                return true;
            case MemberFinder.RefreshDue when isStarted:
                _actor.Sender.Tell(new MemberFinder.Refresh(_remote!.Find(sessions.All[0].Target)));
                return true;
            case AddressDiagnosis.Result result:
                OnDiagnosis(result, sessions, now);
                return true;
            case TargetQuery query:
                _actor.Sender.Tell(new Target(_actor.System, FindTarget(query.Mode, sessions)));
                return true;
            default:
                return false;
        }
    }

    private void OnDisconnected(Address address, SessionPool sessions, long now)
    {
        var replicas = sessions.Settings.Replicas;
        for (var replica = 0; replica < replicas.Length; replica++)
        {
            if (address.Equals(_remote?.Find(replicas[replica])))
            {
                _remote!.OnDisconnected(replicas[replica]);
                foreach (var session in sessions.All)
                {
                    session.OnDisconnected(replica, now);
                }
            }
        }
    }

    private void OnSaturated(ConnectionSaturated connection, SessionPool sessions, long now)
    {
        foreach (var replica in _remote!.ReplicasAt(connection.Peer))
        {
            foreach (var session in sessions.All)
            {
                session.OnSaturated(sessions.Settings.Replicas.IndexOf(replica), now);
            }
        }
    }

    private void OnDiagnosis(AddressDiagnosis.Result result, SessionPool sessions, long now)
    {
        if (_diagnosis is null)
        {
            return;
        }

        _diagnosis.Record(result, now);
        if (result.AreAllNamesWrong)
        {
            sessions.Stop(Cause.WrongAddress);
        }
    }

    private Address? FindTarget(ReadMode? mode, SessionPool sessions)
    {
        if (sessions.All.Count == 0)
        {
            return null;
        }

        var session = sessions.FindOrdinary(mode ?? sessions.Settings.ReadMode) ?? sessions.All[0];
        return _remote?.Find(session.Target);
    }

    /// <summary>Asks the client actor where reads of a mode are sent; null is the default mode.</summary>
    internal sealed record TargetQuery(ReadMode? Mode) : INoSerializationVerificationNeeded;

    /// <summary>The answer to <see cref="TargetQuery"/>. The address is null if the transport has none.</summary>
    internal sealed record Target(ActorSystem System, Address? Address) : INoSerializationVerificationNeeded;
}
