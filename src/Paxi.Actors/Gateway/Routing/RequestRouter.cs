using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Gateway;

/// <summary>
/// The last stage of the gateway. It sends each admitted block to a role of this replica or to another gateway, or
/// holds it for a bounded time. The session table provides exactly-once execution, so routing a block twice is
/// harmless. Without a session table, the <see cref="WriteDeduplicator"/> removes duplicates here.
/// </summary>
/// <remarks>
/// The first row that applies decides where a block goes:
/// <code>
/// it only retries commands on a saturated link      nowhere; the first copy will be answered
/// a local read, or a quorum read at a voter         the local reader
/// this replica is no voter                          the gateway of a voter
/// this replica leads, or every replica proposes     the local proposer, or the local reader
/// another replica leads                             the leader's gateway
/// no leader is known                                held until one is known, and refused after 2 s
/// </code>
/// A block that is forwarded here is admitted again by its receiver. One that a proposer passes on is not.
/// </remarks>
internal sealed class RequestRouter
{
    private readonly ReplicaContext _context;
    private readonly IProtocol _protocol;
    private readonly IActorRef _gateway;
    private readonly ReplyRouter _replies;
    private readonly ServedCommands _served;
    private readonly Forwarder _forwarder;
    private readonly bool _isVoter;

    /// <summary>
    /// The blocks that wait for a leader, and their timer. It also holds blocks that the proposer has returned, because
    /// the proposer can notice the loss of a leader before it reports that.
    /// </summary>
    private readonly HeldRequests<IncomingBatch> _held;

    /// <summary>Null if the protocol or its session table tolerates duplicates.</summary>
    private readonly WriteDeduplicator? _deduplicator;

    /// <summary>The protocol's last report. Its leader is null while none is known.</summary>
    private (ReplicaId? Leader, Ballot Ballot) _known;

    /// <summary>The last report that named a leader.</summary>
    private (ReplicaId Leader, Ballot Ballot)? _lastLeader;

    /// <summary>Set before an orderly stop of the replica, and never cleared.</summary>
    private bool _isRedirecting;

    /// <summary>A block that was held counts again when it is released.</summary>
    private long _routedCommands;

    /// <summary>Commands from other replicas that were discarded without an answer.</summary>
    private long _droppedCommands;

    /// <summary>The number of answers that refused a block or some of its commands.</summary>
    private long _refusals;

    /// <param name="actor">The gateway's actor context.</param>
    public RequestRouter(
        ReplicaContext context, IProtocol protocol, ReplyRouter replies, ServedCommands served, IWithTimers gateway,
        IActorContext actor)
    {
        _context = context;
        _protocol = protocol;
        _replies = replies;
        _served = served;
        _gateway = actor.Self;
        _isVoter = context.Quorums.IndexOf(context.Self) >= 0;
        _forwarder = new Forwarder(context, served, replies, actor.System.Clock());
        _held = new HeldRequests<IncomingBatch>(gateway, actor.System.Clock());
        _deduplicator = protocol.Promises.TakesCopies
            ? null
            : new WriteDeduplicator(context.Self, context.OwnStateMachine, context.Random("first copies"));
    }

    /// <summary>Null while no leader is known.</summary>
    public ReplicaId? Leader => _known.Leader;

    public Ballot Ballot => _known.Ballot;

    /// <summary>The entries that it adds to the gateway's status.</summary>
    public IEnumerable<KeyValuePair<string, string>> Status =>
    [
        new(StatusKeys.Leader, Leader?.ToString() ?? StatusValues.None),
        new(StatusKeys.Ballot, Ballot.ToString()),
        new(StatusKeys.Taken, _routedCommands.ToString(CultureInfo.InvariantCulture)),
        new("forwarded", _forwarder.Commands.ToString(CultureInfo.InvariantCulture)),
        new(StatusKeys.Refused, _refusals.ToString(CultureInfo.InvariantCulture)),
        new("dropped", _droppedCommands.ToString(CultureInfo.InvariantCulture)),
        new("held", _held.Commands.ToString(CultureInfo.InvariantCulture)),
    ];

    /// <summary>Whether another replica can serve this one's clients while it stops.</summary>
    private bool CanRedirect
    {
        get
        {
            // Without a session table, a write that is resent to another replica has an unknown outcome.
            if (_deduplicator is not null)
            {
                return false;
            }

            // The others would send a client back to a leader that has not handed over.
            if (!_protocol.ProposesAnywhere && Leader == _context.Self)
            {
                return false;
            }

            // There must be another voter.
            return !_isVoter || _context.Members.Length > 1;
        }
    }

    private bool KeepsClients => _replies.KeepsClients;

    /// <summary>Routes a client's block that has been admitted.</summary>
    public void Route(IncomingBatch admitted)
    {
        if (_replies.Large.WithoutRetries(admitted, isFromPeer: admitted.Hops > 0) is not IncomingBatch batch)
        {
            _replies.Expect(admitted.Session, admitted.Origin);
            return;
        }

        _routedCommands += batch.Count;
        if (batch.Mode == ReadMode.Any || (batch.Mode == ReadMode.Quorum && _isVoter))
        {
            ServeLocally(batch);
        }
        else if (!_isVoter)
        {
            // A non-voter hears from no leader and does not learn decisions, but any voter does.
            Forward(batch, _forwarder.NextVoter(keepsSessions: _deduplicator is not null));
        }
        else if (_protocol.ProposesAnywhere || Leader == _context.Self)
        {
            ServeLocally(batch);
        }
        else if (Leader is { } leader)
        {
            Forward(batch, leader);
        }
        else
        {
            Hold(batch);
        }
    }

    /// <summary>Routes a well-formed <see cref="EraseKeys"/>. Only the replica that made an offer knows it.</summary>
    public void RouteErasure(IncomingBatch batch, long sequence, ReadOnlyMemory<byte> body)
    {
        var erase = EraseKeysCodec.TryRead(body)!;
        if (erase.Offer is { Driver: var driver } && driver != _context.Self && _context.Members.Contains(driver))
        {
            var block = BatchWriter.Block(batch.Session, sequence, [(sequence, body)]);
            Forward(new(block, batch.Session, batch.Request, batch.Mode, batch.Origin, batch.Hops), driver);
            return;
        }

        _replies.Expect(batch.Session, batch.Origin);
        _context.Role(EraseRequest.Role).Tell(new EraseRequest(batch.Session, sequence, erase), _gateway);
    }

    public void Receive(IRequestRouterMessage message)
    {
        switch (message)
        {
            case PassOn passed:
                OnPassOn(passed);
                break;
            case ProposalRefused refused:
                OnRefusedByRole(refused.Batch, refused.Reason, refused.Leader);
                break;
            case ReadsRefused refused:
                OnRefusedByRole(refused.Batch, refused.Reason, refused.Leader);
                break;
            case ForwardRefusal forwarded:
                OnForwardedReply(forwarded.Refusal);
                break;
            case ForwardInterrupted forwarded:
                OnForwardedReply(forwarded.Interrupted);
                break;
            case HeldDue:
                RefuseExpired();
                break;
        }
    }

    /// <summary>Whether the protocol takes blocks that a peer passes on, and these are well-formed.</summary>
    public bool CanPropose(ForwardBatch forward) =>
        _protocol.ProposesAnywhere && forward.Hops <= Forwarder.MaxHops
        && BatchReader.TryValidateBlocks(forward.Batch, out _);

    /// <summary>Proposes well-formed blocks that another replica has admitted and passed on.</summary>
    public void ProposeForPeer(ForwardBatch forward)
    {
        _routedCommands += forward.Batch.Count;
        for (var reader = new BatchReader(forward.Batch); forward.From != _context.Self && reader.NextBlock();)
        {
            _replies.Expect(reader.Session, Origin.Of(forward.From));
        }

        var rest = _replies.Large.WithoutRetries(forward.Batch, isFromPeer: true);
        if (!rest.IsNoOp)
        {
            var passed = _deduplicator?.FilterPassedOn(rest) ?? rest;
            Propose(passed, forward.From, forward.Hops, forward.Mode, forward.IsOnlyCopy);
        }
    }

    public void Drop(Batch batch) => _droppedCommands += batch.Count;

    /// <summary>Records the leader. The caller then calls <see cref="ReleaseHeld"/>.</summary>
    public void SetLeader(ReplicaId? leader, Ballot ballot)
    {
        _context.ReportTerm(ballot.Counter);
        _known = (leader, ballot);
        _context.Position.ReportLeader(leader);
        _replies.Large.Clear();

        // Until there is a successor, a retry could only wait, and the previous leader may still answer.
        if (leader is not { } next || _protocol.ProposesAnywhere)
        {
            return;
        }

        // A peer that leads with a new ballot may have restarted.
        if (_lastLeader is { } last && (last.Leader != next || (last.Ballot != ballot && next != _context.Self)))
        {
            _replies.ReportLost(last.Leader);
        }

        _lastLeader = (next, ballot);
    }

    /// <summary>Routes the held blocks again, if a leader is known.</summary>
    public void ReleaseHeld()
    {
        if (Leader is null)
        {
            return;
        }

        foreach (var batch in _held.TakeAll())
        {
            Route(batch);
        }
    }

    /// <summary>Delivers another gateway's reply to a block that was forwarded to it.</summary>
    public void OnForwardedReply(IClientReply reply)
    {
        _forwarder.OnAnswer();

        // If every replica serves requests, the client should stay with this nearby one, whichever replica answered.
        _replies.DeliverLocally(
            reply is ClientReplies replies && KeepsClients ? replies with { Leader = _context.Self } : reply);
    }

    /// <summary>Makes <see cref="TryRedirect"/> send clients to other replicas from now on.</summary>
    public void StartRedirecting() => _isRedirecting = true;

    /// <summary>Refuses a request if the replica is about to stop, so that its client tries another replica.</summary>
    /// <returns>False if this replica must serve the request.</returns>
    public bool TryRedirect(ClientRequests requests, IActorRef client)
    {
        if (!_isRedirecting || !CanRedirect)
        {
            return false;
        }

        // A client in this process stops with the replica.
        if (client.Path.Address == _gateway.Path.Address)
        {
            return false;
        }

        var next = KeepsClients ? null : Leader;
        var refusal = new ClientRefusal(requests.Session, requests.Request, RefusalReason.NoLeader, next);
        _replies.Send(Origin.Of(client), refusal);
        return true;
    }

    /// <summary>Refuses a whole block.</summary>
    public void Refuse(IncomingBatch batch, RefusalReason reason, ReplicaId? leader)
    {
        _refusals++;
        if (reason != RefusalReason.Unsupported)
        {
            // Unsupported blocks may be malformed.
            _served.Refuse(batch, reason);
        }

        _replies.Send(batch.Origin, new ClientRefusal(batch.Session, batch.Request, reason, leader));
    }

    /// <summary>Answers those commands of a block that an admission filter has refused.</summary>
    public void RefuseCommands(IncomingBatch batch, ResultBlock refusals)
    {
        _refusals++;
        AnswerCommands(batch, refusals);
    }

    /// <summary>Sends results that the gateway has produced itself.</summary>
    public void AnswerCommands(IncomingBatch batch, ResultBlock results)
    {
        var next = KeepsClients ? _context.Self : Leader ?? _context.Self;
        _replies.Send(
            batch.Origin, new ClientReplies(batch.Session, next, 0, Ballot, 0, results.Count, results.Results));
    }

    /// <summary>Forwards blocks that the local proposer wants another replica to propose.</summary>
    private void OnPassOn(PassOn passed)
    {
        // Two replicas may each believe that the other is the proposer. The clients then retry.
        if (!_forwarder.TrySend(passed))
        {
            Drop(passed.Batch);
            _replies.ReportDropped(passed.Batch);
        }
        else if (passed.Asked == _context.Self)
        {
            _replies.Waiting.OnPassedOn(passed.Batch, passed.To);
        }
    }

    /// <summary>Refuses the held blocks that have waited too long.</summary>
    private void RefuseExpired()
    {
        foreach (var batch in _held.TakeExpired())
        {
            Refuse(batch, RefusalReason.NoLeader, null);
        }
    }

    /// <summary>Handles a block that the local proposer or reader has returned.</summary>
    /// <param name="leader">The leader that this role knows.</param>
    private void OnRefusedByRole(Batch batch, RefusalReason reason, ReplicaId? leader)
    {
        if (batch is not IncomingBatch incoming)
        {
            // A peer has passed these blocks on, or the protocol created them, so there is no request to refuse.
            _replies.ReportDropped(batch);
            return;
        }

        _deduplicator?.Release(incoming);
        _replies.Waiting.Remove(incoming.Session, incoming.Count);
        _replies.Large.Release(incoming.Session, incoming.Request);
        if (reason == RefusalReason.Overloaded && incoming.Mode == ReadMode.Quorum && Leader is null
            && _protocol.Promises.OneLog)
        {
            // Without a leader this replica learns nothing. A client would stay with it if it seemed overloaded.
            Refuse(incoming, RefusalReason.NoLeader, null);
        }
        else if (reason != RefusalReason.NoLeader)
        {
            Refuse(incoming, reason, leader);
        }
        else if (leader is { } other && other != _context.Self)
        {
            Forward(incoming, other);
        }
        else
        {
            Hold(incoming);
        }
    }

    private void ServeLocally(IncomingBatch batch)
    {
        _replies.Expect(batch.Session, batch.Origin);
        CountWaiting(batch, _context.Self);
        if (batch.Mode == ReadMode.Log || (batch.Mode == ReadMode.Leader && _protocol.Promises.OwnerLeases))
        {
            var asked = batch.Origin.Client is null ? batch.Origin.Gateway : _context.Self;
            Propose(Deduplicate(batch), asked, batch.Hops, batch.Mode, isOnlyCopy: true);
        }
        else
        {
            _context.Role(_protocol.ReaderRole).Tell(new ReadRequests(batch.Mode, batch), _gateway);
        }
    }

    /// <summary>Sends the deduplicator's own answers, and returns the commands that remain to be proposed.</summary>
    private Batch Deduplicate(IncomingBatch batch)
    {
        if (_deduplicator is null)
        {
            return batch;
        }

        var (passed, answers) = _deduplicator.FilterFromClient(batch);
        foreach (var block in answers)
        {
            _replies.Send(
                batch.Origin,
                new ClientReplies(block.Session, _context.Self, 0, Ballot, 0, block.Count, block.Results));
        }

        return passed;
    }

    /// <param name="asked">The replica that the client contacted.</param>
    private void Propose(Batch batch, ReplicaId asked, byte hops, ReadMode mode, bool isOnlyCopy)
    {
        if (!batch.IsNoOp)
        {
            _replies.Large.Add(batch, to: null);
            var propose = new Propose(batch) { Asked = asked, Hops = hops, Mode = mode, IsOnlyCopy = isOnlyCopy };
            _context.Role(_protocol.ProposerRole).Tell(propose, _gateway);
        }
    }

    private void Forward(IncomingBatch batch, ReplicaId to)
    {
        if (_forwarder.TrySend(batch, to))
        {
            CountWaiting(batch, to);
        }
        else
        {
            Refuse(batch, RefusalReason.NoLeader, to);
        }
    }

    private void CountWaiting(IncomingBatch batch, ReplicaId proposer)
    {
        if (batch is { Origin.Client: not null, Mode: ReadMode.Log or ReadMode.Leader })
        {
            _replies.Waiting.Add(batch.Session, batch.Count, proposer);
        }
    }

    private void Hold(IncomingBatch batch)
    {
        if (!_held.TryHold(batch, batch))
        {
            Refuse(batch, RefusalReason.Overloaded, null);
        }
    }
}
