using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Where a peer's links are. A node of Paxi's own, and every replica of 0.1.0, has them at <c>/user/links</c>; a guest of an
/// application at <c>/user/paxi/links</c>, and the other name may be the application's. A peer may come back as another
/// version, so it is asked again and again while there is something to send. Thread-safe.
/// </summary>
internal sealed class LinksFinder(ExtendedActorSystem system, Address address)
{
    private const long AnsweredMilliseconds = 1000;
    private const long UnansweredMilliseconds = 250;

    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(5);

    private readonly string _plainPath = $"{address}/user/{ActorNames.Links}";
    private readonly string _guestPath = $"{address}/user/{GuestActors.Name}/{ActorNames.Links}";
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

    /// <summary>The path of an actor of this system means nobody, and would for ever, when it is resolved before that actor starts.</summary>
    private IActorRef FindOwn()
    {
        var links = system.Provider.ResolveActorRef(GuestActors.HasParent(system) ? _guestPath : _plainPath);
        return links is MinimalActorRef ? links : _links = links;
    }

    /// <summary>Until the peer has answered. If this application has the plain name for itself, so has the peer, which is the same.</summary>
    private IActorRef Guess()
    {
        var isTaken = IsTakenHere();
        if (!isTaken && address.System == PaxiSettings.SystemName)
        {
            // A node of Paxi's own, as far as one can tell; if not, its forward serves.
            Volatile.Write(ref _askAt, long.MaxValue);
        }

        return _links = system.Provider.ResolveActorRef(isTaken ? _guestPath : _plainPath);
    }

    private bool IsTakenHere() => address.System == system.Name && GuestActors.HasTakenLinks(system);

    private async Task AskAsync()
    {
        try
        {
            var found = await system.ActorSelection(_guestPath).Ask<ActorIdentity>(new Identify(null), s_patience).ConfigureAwait(false);
            if (found.Subject is not null || !IsTakenHere())
            {
                // Otherwise it is a guest that is just starting.
                _links = system.Provider.ResolveActorRef(found.Subject is null ? _plainPath : _guestPath);
                Volatile.Write(ref _askAt, Environment.TickCount64 + AnsweredMilliseconds);
            }
        }
        catch (Exception silence) when (silence is AskTimeoutException or OperationCanceledException or SchedulerException)
        {
            // The peer is away, or this system ends.
        }
    }
}
