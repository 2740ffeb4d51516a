using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Revisions;
using Paxi.Actors.Store;

namespace Paxi.TestKit.StoreRuns;

/// <summary>What no client has asked for: revisions begin, leases run out, the history is cut.</summary>
internal sealed partial class StoreCheck
{
    public const string NotEarly = "no lease ends early";
    public const string NotLate = "leases end in time";

    /// <summary>More than the store counts for a change beside its key and its two values.</summary>
    private const int ChangeBytes = 96;

    private readonly HashSet<long> _chosen = [];

    /// <summary>From when on the world is well, and leases must end in time; null before.</summary>
    public TimeSpan? WellSince { get; set; }

    /// <summary>By when all leases must have ended, if none is renewed.</summary>
    public TimeSpan LastDue => State.Leases.Values.Select(Due).DefaultIfEmpty().Max();

    public int Expired { get; private set; }

    /// <summary>How often the store has compacted by itself.</summary>
    public int Trimmed { get; private set; }

    /// <summary>No lease that is still there is overdue.</summary>
    public void CheckLeasesLeft()
    {
        foreach (var lease in State.Leases.Values)
        {
            CheckNotLate(lease);
        }
    }

    /// <summary>Those whose time the command has begun anew.</summary>
    private static ModelLease[] LeasesOf(Command command, Reply reply, ModelState after) =>
        (command, reply.Store) switch
        {
            (GrantLease, LeaseResult granted) => [after.Leases[granted.Id]],
            (RenewLeases renew, _) => [.. renew.Ids.Where(after.Leases.ContainsKey).Select(id => after.Leases[id])],
            _ => [],
        };

    private static long Bytes(KeyChange change) =>
        ChangeBytes + Encoding.UTF8.GetByteCount(change.Key) + (change.Entry?.Value.Length ?? 0)
        + (change.Previous?.Value.Length ?? 0);

    private long ChosenId()
    {
        var id = choices.Leases().FirstOrDefault(id => !State.Leases.ContainsKey(id));
        if (id == 0 || !_chosen.Add(id))
        {
            Violate(Text($"a grant has made {(id == 0 ? "no new lease" : Text($"lease {id}, as one did before"))}"));
        }

        return id;
    }

    private ModelState FollowReplicas(ModelState state, byte[] body)
    {
        switch (StoreBodies.CodeOf(body))
        {
            case StoreCode.MarkedBegin:
                return state.HasBegun ? state : state.Begin();
            case StoreCode.Tick:
                return EndLeases(state);
            default:
                Violate($"a command takes effect that no client has sent: 0x{Cut(Convert.ToHexStringLower(body))}");
                return state;
        }
    }

    /// <summary>
    /// Each is as if it was revoked. Where the history does not tell their order, the largest have made it forget.
    /// </summary>
    private ModelState EndLeases(ModelState state)
    {
        var ended = state.Leases.Keys.Except(choices.Leases()).ToArray();
        var order = ended.Length > 1 ? choices.EndedFrom(state.Revision + 1) : [];
        foreach (var lease in ended.OrderBy(id => order.IndexOf(id)).ThenBy(BytesOf).Select(id => State.Leases[id]))
        {
            Expired++;
            lease.ExpiredAt = now();
            CheckNotEarly(lease);
            CheckNotLate(lease);
            state = ModelStep.Do(state, new RevokeLease(lease.Id)).State;
        }

        return state;

        long BytesOf(long id) => State.KeysOf(id).Sum(key => Bytes(new KeyChange(key, 0, null, State.Keys[key])));
    }

    /// <summary>A revision may go only while the history with it is over the bound.</summary>
    private ModelState FollowCompaction(ModelState state)
    {
        var status = choices.Status();
        if (status.Revision != state.Revision)
        {
            Violate(Text($"the store has come to revision {status.Revision}, ")
                + Text($"and the model to {state.Revision} by the same commands"));
        }

        var oldest = status.OldestRevision;
        if (oldest == state.Oldest)
        {
            return state;
        }

        Trimmed++;
        var bytes = state.Past.Skip((int)oldest - 2).SelectMany(static revision => revision.Changes).Sum(Bytes);
        if (oldest < state.Oldest || oldest > state.Revision + 1 || bytes <= bounds.HistoryBytes)
        {
            Violate(Watches, Manual, Text(
                $"at revision {state.Revision} the history begins at {oldest} instead of {state.Oldest}; ")
                + Text($"with one more it has less than {bytes} of its {bounds.HistoryBytes} bytes"));
        }

        return state with { Oldest = oldest };
    }

    /// <summary>The answer may come when the lease has ended already.</summary>
    private void Promise(ModelLease lease, TimeSpan sentAt)
    {
        lease.SentAt = lease.SentAt > sentAt ? lease.SentAt : sentAt;
        CheckNotEarly(lease);
    }

    private void CheckNotEarly(ModelLease lease)
    {
        if (lease is { ExpiredAt: { } end, SentAt: { } sent } && end - sent < lease.TimeToLive)
        {
            Violate(NotEarly, Manual, Text($"lease {lease.Id} of {lease.TimeToLive.TotalMilliseconds} ms has ended at ")
                + Text($"{end.TotalMilliseconds:0.###} ms, {(end - sent).TotalMilliseconds:0.###} ms after a grant ")
                + "or renewal was sent that is done");
        }
    }

    private TimeSpan Due(ModelLease lease) =>
        (WellSince > lease.RenewedAt ? WellSince.Value : lease.RenewedAt) + bounds.LongestLife(lease.TimeToLive);

    private void CheckNotLate(ModelLease lease)
    {
        if (WellSince is { } since && now() > Due(lease))
        {
            Violate(NotLate, Manual, Text($"lease {lease.Id} of {lease.TimeToLive.TotalMilliseconds} ms, renewed at ")
                + Text($"{lease.RenewedAt.TotalMilliseconds:0} ms, ")
                + Text($"is there after {Due(lease).TotalMilliseconds:0} ms with the keys ")
                + Text($"[{string.Join(", ", State.KeysOf(lease.Id))}]; ")
                + Text($"all is well since {since.TotalMilliseconds:0} ms"));
        }
    }
}

/// <summary>What the store's choices are held to.</summary>
/// <param name="LongestLife">Of a lease with that time to live, while the world is well.</param>
internal sealed record StoreBounds(long HistoryBytes, Func<TimeSpan, TimeSpan> LongestLife);
