using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Replicas;

/// <summary>The gateway's way back: it knows who waits for the answers of each session, and brings them there.</summary>
/// <param name="actor">The gateway's, which stands for the client of what its gate proposes.</param>
/// <param name="own">Takes the answers to that.</param>
internal sealed class ReplyRouter(
    ReplicaContext context, ITransport transport, ServedCommands served, IActorContext actor, Action<IClientReply> own)
{
    private readonly Origins _origins = new();
    private readonly IActorRef _gateway = actor.Self;
    private readonly IScheduler _scheduler = actor.System.Scheduler;

    /// <summary>Null while nobody looks.</summary>
    private ClientSampler? _sampler;

    /// <summary>Sees every answer to a client of this replica.</summary>
    public Action<IClientReply>? Answered { get; init; }

    /// <summary>From now on the answers of the session go there.</summary>
    public void Expect(ulong session, Origin origin) => _origins.Put(session, origin);

    /// <summary>A block may come back to the gateway that its client asked, when that one leads now.</summary>
    public Origin OriginOf(Forward forward) =>
        forward.From == context.Self && _origins.Find(forward.Session) is { Client: not null } asked ? asked : Origin.Of(forward.From);

    /// <summary>A well-formed block has come.</summary>
    public void Sample(IncomingBatch batch)
    {
        if (_sampler is not null && batch.Origin.Client is not null && !_sampler.Take(batch))
        {
            _sampler = null;
        }
    }

    /// <summary>Adds what the clients did; they are sampled for as long as somebody asks.</summary>
    public TrafficReport WithClients(TrafficReport traffic) =>
        traffic with { Clients = (_sampler ??= new ClientSampler(_scheduler)).Report() };

    public void Answer(Executed executed)
    {
        foreach (var block in executed.Blocks)
        {
            if (_origins.Find(block.Session) is { } origin)
            {
                Send(origin, new ClientReplies(
                    block.Session, context.Self, executed.Slot, executed.Ballot, executed.ExecutedTo, block.Count, block.Results));
            }
        }
    }

    /// <summary>
    /// An answer that came from another gateway: on to the client that asked here. Never on to a third gateway: two that each
    /// had passed a block of the session to the other would send it back and forth for ever.
    /// </summary>
    public void Hand(IClientReply reply)
    {
        served.Answer(reply);
        if (_origins.Find(reply.Session) is { Client: { } client })
        {
            Reply(client, reply);
        }
    }

    public void Send(Origin origin, IClientReply reply)
    {
        served.Answer(reply);
        if (origin.Client is { } client)
        {
            Reply(client, reply);
        }
        else
        {
            context.Links.Send(origin.Gateway, reply switch
            {
                ClientReplies replies => new ForwardReplies(replies),
                ClientRefusal refusal => new ForwardRefusal(refusal),
                ClientInterrupted interrupted => new ForwardInterrupted(interrupted),
                _ => throw new ArgumentException($"{reply.GetType().Name} does not go to another gateway", nameof(reply)),
            });
        }
    }

    /// <summary>Tells every session that what it waits for may be gone.</summary>
    public void Interrupt()
    {
        foreach (var (session, origin) in _origins.All)
        {
            Send(origin, new ClientInterrupted(session));
        }
    }

    private void Reply(IActorRef client, IClientReply reply)
    {
        if (ReferenceEquals(client, _gateway))
        {
            own(reply);
            return;
        }

        Answered?.Invoke(reply);
        _sampler?.Answer(reply);
        transport.Reply(client, reply);
    }
}
