using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Dynamo;

/// <content>Commands of clients become versions, and versions become answers (Dynamo, section 4.4).</content>
internal sealed partial class DynamoActor
{
    /// <summary>Commands of clients that may be here at a time, together.</summary>
    private const long MaxRequestBytes = 64 << 20;

    /// <summary>Microseconds. A context from the future would replace writes that are yet to come.</summary>
    private const long MaxAhead = 60_000_000;

    private readonly OverwrittenObjects _objects;
    private readonly RequestDesk _desk;
    private long _lastTime;
    private uint _lastWriter;

    /// <param name="propose">Null for reads that one replica answers.</param>
    private void Take(Batch batch, Propose? propose)
    {
        List<(Request Request, string Context)>? withContexts = null;
        foreach (var client in _desk.Take(batch, isLate: IsFull))
        {
            var isWrapped = SiblingsCodec.TrySplit(client.Body, out var context, out var command);
            if (!_objects.TryFind(command, out var key, out var isRead))
            {
                _desk.Answer(client, CommandStatus.Invalid, _objects.Result);
                continue;
            }

            var needed = propose is null ? 1 : isRead ? _options.R : _options.W;
            var request = new Request(++_lastRequest, client, command, key, isRead, needed) { WantsSiblings = isWrapped };
            if (isRead)
            {
                BeginRead(request);
            }
            else if (propose is null || (isWrapped && context is null))
            {
                _desk.Answer(client, CommandStatus.Invalid, "a write was sent as a read");
            }
            else if (context is null)
            {
                var write = NewWrite(request, _table.Find(key)?.Latest.Seen.LastTime ?? 0, NewWriter());
                Announce(request, Versions.Plain(write), null);
                Begin(request);
            }
            else
            {
                (withContexts ??= []).Add((request, context));
            }
        }

        if (withContexts is not null)
        {
            TakeWithContexts(withContexts, propose!);
        }
    }

    private void TakeWithContexts(List<(Request Request, string Context)> writes, Propose propose)
    {
        var (changes, written, passed) = (new Changes(), new List<Request>(), new List<(int To, ClientRequest Client)>());
        foreach (var (request, context) in writes)
        {
            if (propose.Hops < GatewayActor.MaxHops - 1 && FindOtherCoordinator(request.Partition) is { } owner)
            {
                _desk.Drop(request.Client);
                _peers.Expect(owner);
                passed.Add((owner, request.Client));
            }
            else if (Write(request, context, changes) is { } refusal)
            {
                _desk.Answer(request.Client, CommandStatus.Invalid, refusal);
            }
            else
            {
                written.Add(request);
            }
        }

        if (written.Count > 0)
        {
            Sync(changes, then: () => written.ForEach(Begin));
        }

        for (var reader = new BatchReader(propose.Batch); passed.Count > 0 && reader.NextBlock();)
        {
            var session = reader.Session;
            foreach (var those in passed.Where(one => one.Client.Session == session).GroupBy(static one => one.To))
            {
                var block = BatchWriter.Block(
                    session, reader.Lowest, [.. those.Select(static one => (one.Client.Sequence, one.Client.Body))]);
                _context.Role(KernelRoles.Gateway).Tell(
                    new PassOn(_context.Members[those.Key], propose.Asked, propose.Hops, block));
            }

            passed.RemoveAll(one => one.Client.Session == session);
        }
    }

    /// <summary>An owner that answers, of this zone if there is one; null when this replica is one, or none answers.</summary>
    private int? FindOtherCoordinator(int partition)
    {
        var list = _placement.New(partition);
        return _placement.IsOwn(partition) ? null : list.Members.Where(list.Owners.Except(_peers.Suspected).Contains)
            .OrderBy(owner => _context.Members[owner].Zone != _context.Self.Zone).Cast<int?>().FirstOrDefault();
    }

    /// <returns>Why it is not written, in one line; null when it is.</returns>
    private string? Write(Request request, string context, Changes changes)
    {
        var row = _table.Find(request.Key);
        var before = row?.Latest ?? Versions.None;
        if (!VersionVector.TryParse(context, request.Key, out var seen))
        {
            return "the context is damaged or of another key; pass on unchanged what a read of this key's siblings gave";
        }

        if (seen.LastTime > Math.Max(before.Seen.LastTime, NextTime() + MaxAhead))
        {
            return $"the context is more than a minute ahead of the clock of {_context.Self}; set the clocks, and read again";
        }

        if (request.Command.Length > Versions.MaxWrittenBytes)
        {
            return $"a write with a context has {request.Command.Length} bytes; it may have {Versions.MaxWrittenBytes}";
        }

        if (IsFull || !_table.HasRoomFor(request.Key))
        {
            return SiblingsCodec.NoRoom;
        }

        var writer = row is { Writer: > 0 } ? row.Writer : NewWriter();
        var after = before.With(NewWrite(request, Math.Max(before.Seen.LastTime, seen.LastTime), writer), seen);
        if (after.Siblings.Length > Versions.MaxWritten || after.CommandBytes > Versions.MaxWrittenBytes)
        {
            return $"the key would have {after.Siblings.Length} siblings of {after.CommandBytes} bytes; it may have "
                + $"{Versions.MaxWritten} of {Versions.MaxWrittenBytes} together: read them, and write with that context";
        }

        _table.Put(request.Key, after, writer, changes);
        Announce(request, after, context);
        request.Answered = request.Answered.With(_placement.Self);
        return null;
    }

    private Sibling NewWrite(Request request, long after, ulong writer) =>
        new(new Dot(Math.Max(NextTime(), after + 1), writer), _objects.Kept(request.Command).ToArray());

    /// <summary>Rises, but follows a clock that is set back far: else this replica's writes would win until then.</summary>
    private long NextTime()
    {
        var clock = (Context.System.Scheduler.Now - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        return _lastTime = _lastTime > clock + MaxAhead ? clock : Math.Max(_lastTime + 1, clock);
    }

    private ulong NewWriter() => ((ulong)_context.Self.Packed << 32) | ++_lastWriter;

    private void Announce(Request request, Versions versions, string? context)
    {
        Hold(request, versions);
        _context.Observer.Writes(_context.Self, NameOf(request), versions.Siblings[0].Dot.Version, context, request.Client.Body);
    }

    private string NameOf(Request request) => _context.Observer.LogOf(request.Key);

    private void Serve(Request request)
    {
        if (!request.IsRead)
        {
            _context.Observer.Serves(_context.Self, NameOf(request), request.Versions.Siblings[0].Dot.Version);
            _objects.TryFind(request.Command, out _, out _);
            _desk.Answer(request.Client, CommandStatus.Done, _objects.Result);
        }
        else if (request.WantsSiblings)
        {
            ServeSiblings(request);
        }
        else
        {
            var status = _objects.Read(request.Key, request.Versions.Winner, request.Command);
            _desk.Answer(request.Client, status, _objects.Result);
        }
    }

    private void ServeSiblings(Request request)
    {
        var (context, result) = (request.Versions.Seen.ToContext(request.Key), new WireWriter());
        result.Text(context);
        foreach (var sibling in request.Versions.Siblings)
        {
            if (_objects.Read(request.Key, sibling.Command, request.Command) != CommandStatus.Done)
            {
                _desk.Answer(request.Client, CommandStatus.Invalid, _objects.Result);
                return;
            }

            result.Bytes(_objects.Result);
        }

        _context.Observer.Shows(_context.Self, NameOf(request), request.Versions.Names, context);
        _desk.Answer(request.Client, CommandStatus.Done, result.WrittenSpan);
    }
}
