using Akka.Actor;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The destination of the reply to a block (one request's commands): a client of this replica, or the gateway that
/// forwarded the block.
/// </summary>
internal readonly record struct Origin(IActorRef? Client, ReplicaId Gateway)
{
    public static Origin Of(IActorRef client) => new(client, default);

    public static Origin Of(ReplicaId gateway) => new(null, gateway);
}

/// <summary>A client's block, with the data that the gateway needs to refuse or forward it.</summary>
internal sealed class IncomingBatch(Batch block, ulong session, long request, ReadMode mode, Origin origin, byte hops)
    : Batch(block.Count, block.Payload)
{
    public ulong Session { get; } = session;

    public long Request { get; } = request;

    public ReadMode Mode { get; } = mode;

    public Origin Origin { get; } = origin;

    public byte Hops { get; } = hops;

    public override Batch Part(Batch block) => new IncomingBatch(block, Session, Request, Mode, Origin, Hops);
}

/// <summary>
/// Maps each session to the origin of its latest request. It is bounded by keeping two generations and dropping the
/// older one when the newer one is full, so an active session is never lost.
/// </summary>
internal sealed class Origins(int generation = 65_536)
{
    private Dictionary<ulong, Origin> _newer = [];
    private Dictionary<ulong, Origin> _older = [];

    public void Put(ulong session, Origin origin)
    {
        if (_newer.Count >= generation && !_newer.ContainsKey(session))
        {
            (_older, _newer) = (_newer, _older);
            _newer.Clear();
        }

        _newer[session] = origin;
    }

    public IEnumerable<KeyValuePair<ulong, Origin>> All =>
        _newer.Concat(_older.Where(origin => !_newer.ContainsKey(origin.Key)));

    public Origin? Find(ulong session) =>
        _newer.TryGetValue(session, out var origin) || _older.TryGetValue(session, out origin) ? origin : null;
}
