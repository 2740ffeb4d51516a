using Akka.Actor;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Finds a peer's links actor. A <c>paxi</c> node has it at <c>/user/links</c>. An embedded replica has it at
/// <c>/user/paxi/links</c>, and the application may use the other name. A peer may restart as the other kind, so the
/// lookup is repeated while there is something to send. Thread-safe.
/// </summary>
internal sealed class LinksFinder(ExtendedActorSystem system, Address address)
{
    private const long AnsweredMilliseconds = 1000;
    private const long UnansweredMilliseconds = 250;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private readonly string _plainPath = $"{address}/user/{ActorNames.Links}";
    private readonly string _embeddedPath = $"{address}/user/{EmbeddedActors.Name}/{ActorNames.Links}";
    private readonly bool _isOwn = address.Equals(system.Provider.DefaultAddress);
    private volatile IActorRef? _links;
    private long _askAt;

    /// <summary>A reference by path, without the number of an incarnation.</summary>
    public IActorRef Links
    {
        get
        {
            if (_isOwn)
            {
                return _links ?? FindOwn();
            }

            var links = _links ?? Guess();
            if (Environment.TickCount64 >= Volatile.Read(ref _askAt))
            {
                Volatile.Write(ref _askAt, Environment.TickCount64 + UnansweredMilliseconds);
                _ = AskAsync();
            }

            return links;
        }
    }

    /// <summary>
    /// A local path that is resolved before its actor starts stays dead forever, so that result is not cached.
    /// </summary>
    private IActorRef FindOwn()
    {
        var links = system.Provider.ResolveActorRef(EmbeddedActors.HasParent(system) ? _embeddedPath : _plainPath);
        return links is MinimalActorRef ? links : _links = links;
    }

    /// <summary>
    /// The path to use until the peer answers. If this application uses the plain name itself, a peer that runs the
    /// same application does too.
    /// </summary>
    private IActorRef Guess()
    {
        var isTaken = IsTakenHere();
        if (!isTaken && ContactChannel.SystemOf(address) == PaxiSettings.SystemName)
        {
            // This is probably a `paxi` node. If not, its forwarder passes the messages on.
            Volatile.Write(ref _askAt, long.MaxValue);
        }

        return _links = system.Provider.ResolveActorRef(isTaken ? _embeddedPath : _plainPath);
    }

    private bool IsTakenHere() => address.System == system.Name && EmbeddedActors.HasTakenLinks(system);

    private async Task AskAsync()
    {
        try
        {
            var found = await system.ActorSelection(_embeddedPath).Ask<ActorIdentity>(new Identify(null), s_timeout)
                .ConfigureAwait(false);
            if (found.Subject is not null || !IsTakenHere())
            {
                // Otherwise it is an embedded replica that is still starting.
                _links = system.Provider.ResolveActorRef(found.Subject is null ? _plainPath : _embeddedPath);
                Volatile.Write(ref _askAt, Environment.TickCount64 + AnsweredMilliseconds);
            }
        }
        catch (Exception silence)
            when (silence is AskTimeoutException or OperationCanceledException or SchedulerException)
        {
            // The peer is unreachable, or this actor system is terminating.
        }
    }
}
