using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Turns the commands of clients into versions, and versions into answers (Dynamo, sections 4.4 and 4.5).
/// <code>
/// get, or put without a context   --------------------------------------------> SloppyQuorums --> answer
/// put with a context              --> written here, and durable --------------> SloppyQuorums --> answer
///                                 --> forwarded to an owner, if this node is none
/// </code>
/// </summary>
internal sealed class RequestCoordinator
{
    /// <summary>The most bytes of commands in open requests.</summary>
    private const long MaxRequestBytes = 64 << 20;

    /// <summary>A context from further in the future would replace writes that are yet to come.</summary>
    private const long MaxAheadMicroseconds = 60_000_000;

    private readonly ReplicaContext _context;
    private readonly DynamoOptions _options;
    private readonly Placement _placement;
    private readonly RowTable _table;
    private readonly WriteQueue _writes;
    private readonly Peers _peers;
    private readonly ITimeProvider _clock;
    private readonly OverwrittenObjects _objects;
    private readonly RequestDesk _clients;

    /// <summary>The last request number. It starts at random, so that no reply from before a restart matches.</summary>
    private long _lastRequest;

    /// <summary>The last writer ID. It starts at random, so that no ID from before a restart is reused.</summary>
    private uint _lastWriter;

    /// <summary>The last timestamp, in microseconds.</summary>
    private long _lastTime;

    public RequestCoordinator(
        ReplicaContext context, DynamoOptions options, Placement placement, RowTable table, WriteQueue writes,
        Peers peers, ITimeProvider clock)
    {
        (_context, _options, _placement, _table) = (context, options, placement, table);
        (_writes, _peers, _clock) = (writes, peers, clock);
        _objects = new OverwrittenObjects((IObjectStateMachine)context.StateMachine());
        _clients = new RequestDesk(context, options.MaxWaiting, MaxRequestBytes);
        var random = context.Random(DynamoProtocol.Registers);
        (_lastRequest, _lastWriter) = (random.NextInt64(1L << 48), (uint)random.NextInt64(1L << 32));
        Quorums = new SloppyQuorums(context, options, placement, peers, clock, Answer, Abandon);
    }

    public SloppyQuorums Quorums { get; }

    public int OpenRequests => _clients.Open;

    /// <param name="propose">Null for reads that one replica may answer.</param>
    public void OnRequests(Batch batch, Propose? propose)
    {
        List<(QuorumRequest Request, string Context)>? withContexts = null;
        foreach (var client in _clients.Take(batch, isLate: Quorums.IsFull))
        {
            var isWrapped = SiblingsCodec.TrySplit(client.Body, out var context, out var command);
            if (!_objects.TryFind(command, out var key, out var isRead))
            {
                _clients.Answer(client, CommandStatus.Invalid, _objects.Result);
                continue;
            }

            var needed = propose is null ? 1 : isRead ? _options.R : _options.W;
            var request = new QuorumRequest(++_lastRequest, client, command, key, isRead, needed)
            {
                WantsSiblings = isWrapped,
            };
            if (isRead)
            {
                Quorums.BeginRead(request, _table.Durable(key));
            }
            else if (propose is null || (isWrapped && context is null))
            {
                _clients.Answer(client, CommandStatus.Invalid, "a write was sent as a read");
            }
            else if (context is null)
            {
                var write = NewVersion(request, _table.Find(key)?.Latest.Seen.LastTime ?? 0, NewWriter());
                SetVersions(request, Versions.Plain(write), null);
                Quorums.Begin(request);
            }
            else
            {
                (withContexts ??= []).Add((request, context));
            }
        }

        if (withContexts is not null && propose is not null)
        {
            PutWithContexts(withContexts, propose);
        }
    }

    /// <summary>After each message: sends what has collected for other nodes and for clients.</summary>
    public void Flush()
    {
        Quorums.Flush();
        _clients.Send();
    }

    private void PutWithContexts(List<(QuorumRequest Request, string Context)> puts, Propose propose)
    {
        var (changes, written) = (new Changes(), new List<QuorumRequest>());
        var forwarded = new List<(int Owner, ClientRequest Client)>();
        foreach (var (request, context) in puts)
        {
            if (propose.Hops < GatewayActor.MaxHops - 1 && FindOtherCoordinator(request.Partition) is { } owner)
            {
                _clients.Drop(request.Client);
                _peers.Expect(owner);
                forwarded.Add((owner, request.Client));
            }
            else if (WriteLocally(request, context, changes) is { } refusal)
            {
                _clients.Answer(request.Client, CommandStatus.Invalid, refusal);
            }
            else
            {
                written.Add(request);
            }
        }

        if (written.Count > 0)
        {
            // A writer must have all of its earlier versions, so nobody hears of one that a crash could lose.
            _writes.Add(changes, then: () => written.ForEach(Quorums.Begin));
        }

        Forward(forwarded, propose);
    }

    /// <summary>A live owner, from this zone if possible. Null if this node is an owner, or no owner is live.</summary>
    private int? FindOtherCoordinator(int partition)
    {
        var list = _placement.New(partition);
        return _placement.IsOwn(partition) ? null : list.Members.Where(list.Owners.Except(_peers.Suspected).Contains)
            .OrderBy(owner => _context.Members[owner].Zone != _context.Self.Zone).Cast<int?>().FirstOrDefault();
    }

    /// <summary>Sends one block for each session and owner.</summary>
    private void Forward(List<(int Owner, ClientRequest Client)> puts, Propose propose)
    {
        for (var reader = new BatchReader(propose.Batch); puts.Count > 0 && reader.NextBlock();)
        {
            var session = reader.Session;
            foreach (var group in puts.Where(put => put.Client.Session == session).GroupBy(static put => put.Owner))
            {
                var block = BatchWriter.Block(
                    session, reader.Lowest, [.. group.Select(static put => (put.Client.Sequence, put.Client.Body))]);
                _context.Role(KernelRoles.Gateway).Tell(
                    new PassOn(_context.Members[group.Key], propose.Asked, propose.Hops, block));
            }

            puts.RemoveAll(put => put.Client.Session == session);
        }
    }

    /// <summary>Adds a version that replaces the siblings that the context covers.</summary>
    /// <returns>Null, or the reason why the put is refused.</returns>
    private string? WriteLocally(QuorumRequest request, string context, Changes changes)
    {
        var row = _table.Find(request.Key);
        var before = row?.Latest ?? Versions.None;
        if (!VersionVector.TryParse(context, request.Key, out var seen))
        {
            return "the context is damaged or of another key; "
                + "pass on unchanged what a read of this key's siblings gave";
        }

        if (seen.LastTime > Math.Max(before.Seen.LastTime, NextTime() + MaxAheadMicroseconds))
        {
            return $"the context is more than a minute ahead of the clock of {_context.Self}; "
                + "set the clocks, and read again";
        }

        if (request.Command.Length > Versions.MaxWrittenBytes)
        {
            return $"a write with a context has {request.Command.Length} bytes; it may have {Versions.MaxWrittenBytes}";
        }

        if (Quorums.IsFull || !_table.HasRoomFor(request.Key))
        {
            return SiblingsCodec.NoRoom;
        }

        var writer = row is { Writer: > 0 } ? row.Writer : NewWriter();
        var after = before.With(NewVersion(request, Math.Max(before.Seen.LastTime, seen.LastTime), writer), seen);
        if (after.Siblings.Length > Versions.MaxWritten || after.CommandBytes > Versions.MaxWrittenBytes)
        {
            return $"the key would have {after.Siblings.Length} siblings of {after.CommandBytes} bytes; it may have "
                + $"{Versions.MaxWritten} of {Versions.MaxWrittenBytes} together: "
                + "read them, and write with that context";
        }

        _table.Put(request.Key, after, writer, changes);
        SetVersions(request, after, context);
        request.Answered = request.Answered.With(_placement.Self);
        return null;
    }

    private Sibling NewVersion(QuorumRequest request, long after, ulong writer) =>
        new(new Dot(Math.Max(NextTime(), after + 1), writer), _objects.Kept(request.Command).ToArray());

    /// <summary>
    /// Timestamps increase, but follow a clock that is set back far. Otherwise this node's writes would win until the
    /// clock had caught up.
    /// </summary>
    private long NextTime()
    {
        var clock = (_clock.Now - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        return _lastTime = _lastTime > clock + MaxAheadMicroseconds ? clock : Math.Max(_lastTime + 1, clock);
    }

    private ulong NewWriter() => ((ulong)_context.Self.Packed << 32) | ++_lastWriter;

    private void SetVersions(QuorumRequest put, Versions versions, string? context)
    {
        Quorums.Hold(put, versions);
        var version = versions.Siblings[0].Dot.Version;
        _context.Observer.Writes(_context.Self, NameOf(put), version, context, put.Client.Body);
    }

    /// <summary>The request has its R or W answers.</summary>
    private void Answer(QuorumRequest request)
    {
        if (!request.IsRead)
        {
            _context.Observer.Serves(_context.Self, NameOf(request), request.Versions.Siblings[0].Dot.Version);
            _objects.TryFind(request.Command, out _, out _);
            _clients.Answer(request.Client, CommandStatus.Done, _objects.Result);
        }
        else if (request.WantsSiblings)
        {
            AnswerWithSiblings(request);
        }
        else
        {
            var status = _objects.Read(request.Key, request.Versions.Winner, request.Command);
            _clients.Answer(request.Client, status, _objects.Result);
        }
    }

    private void AnswerWithSiblings(QuorumRequest request)
    {
        var (context, result) = (request.Versions.Seen.ToContext(request.Key), new WireWriter());
        result.Text(context);
        foreach (var sibling in request.Versions.Siblings)
        {
            if (_objects.Read(request.Key, sibling.Command, request.Command) != CommandStatus.Done)
            {
                _clients.Answer(request.Client, CommandStatus.Invalid, _objects.Result);
                return;
            }

            result.Bytes(_objects.Result);
        }

        _context.Observer.Shows(_context.Self, NameOf(request), request.Versions.Names, context);
        _clients.Answer(request.Client, CommandStatus.Done, result.WrittenSpan);
    }

    /// <summary>The request has timed out. Some nodes may have stored it, so it gets no answer.</summary>
    private void Abandon(QuorumRequest request) => _clients.Drop(request.Client);

    private string NameOf(QuorumRequest request) => _context.Observer.LogOf(request.Key);
}
