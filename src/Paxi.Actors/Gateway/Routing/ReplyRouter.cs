using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Gateway;

/// <summary>Tracks who waits for the replies of each session, and delivers them.</summary>
/// <param name="actor">
/// The gateway's actor context. The gateway acts as the client of the commands that its admission stage proposes.
/// </param>
/// <param name="own">Receives the replies to those commands.</param>
internal sealed class ReplyRouter(
    ReplicaContext context, ITransport transport, ServedCommands served, IActorContext actor, Action<IClientReply> own)
{
    private readonly Origins _origins = new();

    /// <summary>
    /// The clients whose sessions have since sent a request through another gateway. They still wait here for the
    /// commands that this gateway has forwarded.
    /// </summary>
    private readonly Origins _earlierClients = new();

    private readonly IActorRef _gateway = actor.Self;
    private readonly ITimeProvider _clock = actor.System.Clock();

    /// <summary>Null while no traffic reports are requested.</summary>
    private ClientSampler? _sampler;

    /// <summary>Sees every answer to a client of this replica.</summary>
    public Action<IClientReply>? Answered { get; init; }

    /// <summary>Whether clients should stay with this replica even if another one serves their requests.</summary>
    public bool KeepsClients { get; init; }

    /// <summary>The large commands that wait for a reply.</summary>
    public LargeCommands Large { get; } = new(context.Saturation, actor.System.Clock());

    public WaitingSessions Waiting { get; } = new(context.Quorums);

    /// <summary>Handles news about commands that wait for their replies.</summary>
    public void Receive(object message)
    {
        switch (message)
        {
            case CommandTraces traces:
                served.Expect(traces);
                break;
            case QuorumMissing missing:
                Report(missing);
                break;
            case CommandsDropped dropped:
                ReportDropped(dropped.Batches);
                break;
            case ProposerLost lost:
                ReportLost(lost.Peer);
                break;
            case LinkSaturated:
                ReportProgress();
                break;
        }
    }

    /// <summary>Sends the session's future replies to this origin.</summary>
    public void Expect(ulong session, Origin origin)
    {
        if (origin.Client is null && _origins.Find(session) is { Client: not null } direct)
        {
            _earlierClients.Put(session, direct);
        }

        _origins.Put(session, origin);
    }

    /// <summary>
    /// A block may return to the gateway that its client contacted, if that replica has become the leader.
    /// </summary>
    public Origin OriginOf(Forward forward) =>
        forward.From == context.Self && _origins.Find(forward.Session) is { Client: not null } asked
            ? asked
            : Origin.Of(forward.From);

    /// <summary>Samples a validated block for the traffic report, while one is requested.</summary>
    public void Sample(IncomingBatch batch)
    {
        if (_sampler is not null && batch.Origin.Client is not null && !_sampler.TrySample(batch))
        {
            _sampler = null;
        }
    }

    /// <summary>Adds the clients' activity. Sampling continues for as long as reports are requested.</summary>
    public TrafficReport WithClients(TrafficReport traffic) =>
        traffic with { Clients = (_sampler ??= new ClientSampler(_clock)).Report() };

    public void Answer(Executed executed)
    {
        foreach (var block in executed.Blocks)
        {
            if (_origins.Find(block.Session) is { } origin)
            {
                var replies = new ClientReplies(
                    block.Session, context.Self, executed.Slot, executed.Ballot, executed.ExecutedTo, block.Count,
                    block.Results);
                Send(origin, replies);
                if (origin.Client is null)
                {
                    AnswerFirstAttempt(replies);
                }
            }

            foreach (var omitted in block.Omitted ?? [])
            {
                Report(omitted, mayForward: true);
            }
        }
    }

    /// <summary>
    /// Delivers a reply from another gateway to the local client. It is never forwarded to a third gateway, because two
    /// gateways that had each forwarded a block of the session to the other would exchange it forever.
    /// </summary>
    public void DeliverLocally(IClientReply reply)
    {
        if (DropNotice.Read(reply) is { } dropped)
        {
            // No gateway forwards the notice of a failover, so a leader hint does not mean one here.
            Report(dropped with { FailedOverAt = null }, mayForward: false);
            return;
        }

        served.Answer(reply);
        Large.Release(reply);
        if (FindClient(reply.Session) is { Client: { } client })
        {
            Reply(client, reply);
        }
    }

    public void Send(Origin origin, IClientReply reply)
    {
        served.Answer(reply);
        Large.Release(reply);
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
                _ => throw new ArgumentException(
                    $"{reply.GetType().Name} does not go to another gateway", nameof(reply)),
            });
        }
    }

    /// <summary>Notifies every session that its outstanding requests may be lost.</summary>
    public void Interrupt()
    {
        foreach (var (session, origin) in _origins.All)
        {
            Send(origin, new ClientInterrupted(session));
        }
    }

    /// <summary>Notifies the clients whose requests went to a leader or owner that is lost.</summary>
    public void ReportLost(ReplicaId proposer)
    {
        foreach (var session in Waiting.Take(proposer))
        {
            var notice = new DropNotice(session, NeedsPause: false, Large.ForwardedTo(proposer, session));
            Report(notice with { FailedOverAt = context.Self }, mayForward: false);
        }
    }

    /// <summary>Sends a <see cref="DropNotice"/> to each session of these well-formed blocks.</summary>
    public void ReportDropped(params ReadOnlySpan<Batch> batches)
    {
        var sessions = new OrderedDictionary<ulong, List<long>>();
        foreach (var batch in batches)
        {
            for (var reader = new BatchReader(batch); reader.NextBlock();)
            {
                sessions.TryAdd(reader.Session, []);
                while (reader.NextCommand())
                {
                    sessions[reader.Session].Add(reader.Sequence);
                }
            }
        }

        foreach (var (session, sequences) in sessions)
        {
            Report(new DropNotice(session, NeedsPause: true, sequences), mayForward: true);
        }
    }

    /// <summary>Notifies the sessions whose large commands wait for a saturated link.</summary>
    private void ReportProgress()
    {
        foreach (var notice in Large.TakeNotices())
        {
            if (_origins.Find(notice.Session) is { } origin)
            {
                Send(origin, notice);
            }
        }
    }

    /// <summary>Sends a <see cref="QuorumNotice"/>, unless the client has moved to another replica.</summary>
    private void Report(QuorumMissing missing)
    {
        var (session, sequences) = (0UL, new List<long>());
        for (var reader = new BatchReader(missing.Batch); reader.NextBlock();)
        {
            session = reader.Session;
            while (reader.NextCommand())
            {
                sequences.Add(reader.Sequence);
            }
        }

        if (_origins.Find(session) is not { Client: { } client } || ReferenceEquals(client, _gateway))
        {
            return;
        }

        if (missing.IsRefused)
        {
            served.Refuse(missing.Batch, RefusalReason.NoLeader);
            Waiting.Remove(session, sequences.Count);
            Release(session, sequences);
        }

        var notice = new QuorumNotice(session, missing.IsRefused, missing.Reason, sequences);
        transport.Reply(client, notice.ToReplies(context.Self));
    }

    /// <summary>
    /// Also answers a client directly that still waits here, but has resent a command through another gateway. That
    /// gateway may be far away, and its delay would make the client resend the next command too.
    /// </summary>
    private void AnswerFirstAttempt(ClientReplies replies)
    {
        // A second copy of large results could fill the client's link.
        if (!KeepsClients || replies.Results.Length >= ProgressNotice.LargeBytes)
        {
            return;
        }

        if (Waiting.Contains(replies.Session) && _earlierClients.Find(replies.Session) is { Client: { } client })
        {
            Reply(client, replies);
        }
    }

    private Origin? FindClient(ulong session) =>
        _origins.Find(session) is { Client: not null } latest ? latest : _earlierClients.Find(session);

    private void Report(DropNotice notice, bool mayForward)
    {
        Large.Release(notice);
        Waiting.Remove(notice.Session, notice.Sequences.Count);
        switch (mayForward ? _origins.Find(notice.Session) : FindClient(notice.Session))
        {
            case { Client: { } client } when !ReferenceEquals(client, _gateway):
                transport.Reply(client, notice.ToReplies());
                break;
            case { Client: null, Gateway: var asked }:
                context.Links.Send(asked, new ForwardReplies(notice.ToReplies()));
                break;
        }
    }

    /// <summary>Stops counting refused commands as in flight, where they would use up the quota.</summary>
    private void Release(ulong session, List<long> sequences)
    {
        var results = new ResultBlocks(sequences.Count);
        results.Begin(session);
        sequences.ForEach(sequence => results.Add(sequence, CommandStatus.Refused, []));
        foreach (var block in results.ToBlocks())
        {
            var refusals = new ClientReplies(session, context.Self, 0, Ballot.Zero, 0, block.Count, block.Results);
            Large.Release(refusals);
            Answered?.Invoke(refusals);
        }
    }

    private void Reply(IActorRef client, IClientReply reply)
    {
        if (ReferenceEquals(client, _gateway))
        {
            if (reply is not ClientReplies replies || !ProgressNotice.IsOne(replies))
            {
                own(reply);
            }

            return;
        }

        Waiting.Remove(reply.Session, (reply as ClientReplies)?.Count ?? 0);
        Answered?.Invoke(reply);
        _sampler?.Answer(reply);
        transport.Reply(client, reply);
    }
}
