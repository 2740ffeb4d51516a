using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Links;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Clients;

/// <summary>
/// Delays a client's requests and their replies by each member's <see cref="Member.Delay"/>. A reply does not say which
/// replica sent it, so a request names a child actor as its sender, which delays what it receives.
/// </summary>
internal sealed class EmulatedDistances : IClientTransport
{
    private readonly IActorContext _client;
    private readonly DelayedClientTransport _requests;
    private readonly Dictionary<TimeSpan, IActorRef> _relays = [];
    private Dictionary<ReplicaId, TimeSpan> _delays = [];

    /// <param name="client">The context of the client actor.</param>
    public EmulatedDistances(IClientTransport inner, IActorContext client)
    {
        _client = client;
        _requests = new DelayedClientTransport(inner, PreciseScheduler.Of(client.System), DelayTo);
    }

    public void Use(ImmutableArray<Member> members)
    {
        _delays = members.Where(static member => member.Delay > TimeSpan.Zero)
            .ToDictionary(static member => member.Id, static member => member.Delay);
        foreach (var unused in _relays.Keys.Except(_delays.Values).ToList())
        {
            _client.Stop(_relays[unused]);
            _relays.Remove(unused);
        }

        foreach (var delay in _delays.Values.Except(_relays.Keys).ToList())
        {
            _relays[delay] = _client.ActorOf(Props.Create<ReplyRelay>(delay));
        }
    }

    public void Send(ReplicaId to, ClientRequests requests, IActorRef from) =>
        _requests.Send(to, requests, _relays.GetValueOrDefault(DelayTo(to), from));

    private TimeSpan DelayTo(ReplicaId replica) => _delays.GetValueOrDefault(replica);

    internal sealed class ReplyRelay(TimeSpan delay) : UntypedActor
    {
        private readonly IScheduler _scheduler = PreciseScheduler.Of(Context.System);

        protected override void OnReceive(object message)
        {
            if (message is IClientReply)
            {
                _scheduler.ScheduleTellOnce(delay, Context.Parent, message, ActorRefs.NoSender);
            }
        }
    }
}
