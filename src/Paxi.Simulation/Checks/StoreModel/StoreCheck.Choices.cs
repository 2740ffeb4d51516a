using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Checks;

/// <summary>Checks what no client requests: the enabling of revisions, lease expiry and compaction.</summary>
internal sealed partial class StoreCheck
{
    public const string NotEarly = "no lease ends early";
    public const string NotLate = "leases end in time";

    /// <summary>An upper bound on what the store counts for a change, besides its key and two values.</summary>
    private const int ChangeBytes = 96;

    private readonly HashSet<long> _chosenLeaseIds = [];

    /// <summary>When all faults had healed, so that leases must expire in time; null before that.</summary>
    public TimeSpan? HealthySince { get; set; }

    /// <summary>By when all leases must have expired, if none is renewed.</summary>
    public TimeSpan LastDue => State.Leases.Values.Select(ExpiryDeadline).DefaultIfEmpty().Max();

    public int Expired { get; private set; }

    /// <summary>How often the store has compacted automatically.</summary>
    public int Trimmed { get; private set; }

    /// <summary>Checks that no remaining lease is overdue.</summary>
    public void CheckLeasesLeft()
    {
        foreach (var lease in State.Leases.Values)
        {
            CheckNotLate(lease);
        }
    }

    /// <summary>The leases whose time to live the command has restarted.</summary>
    private static ModelLease[] LeasesOf(Command command, Reply reply, ModelState after) =>
        (command, reply.Store) switch
        {
            (GrantLease, LeaseResult granted) => [after.Leases[granted.Id]],
            (RenewLeases renew, _) => [.. renew.Ids.Where(after.Leases.ContainsKey).Select(id => after.Leases[id])],
            _ => [],
        };

    private static long Bytes(KeyChange change) =>
        ChangeBytes + KeyEncoding.GetByteCount(change.Key) + (change.Entry?.Value.Length ?? 0)
        + (change.Previous?.Value.Length ?? 0);

    private long ChosenId()
    {
        var id = choices.Leases().FirstOrDefault(id => !State.Leases.ContainsKey(id));
        if (id == 0 || !_chosenLeaseIds.Add(id))
        {
            Violate(Text($"a grant has made {(id == 0 ? "no new lease" : Text($"a second lease {id}"))}"));
        }

        return id;
    }

    private ModelState ApplyInternalCommand(ModelState state, byte[] body)
    {
        switch (StoreBodies.CodeOf(body))
        {
            case StoreCode.MarkedBegin:
                return state.HasRevisions ? state : state.Begin();
            case StoreCode.Tick:
                return ExpireLeases(state);
            default:
                Violate(
                    $"a command takes effect that no client has sent: 0x{Truncate(Convert.ToHexStringLower(body))}");
                return state;
        }
    }

    /// <summary>
    /// Applies each expiry as a revocation, in the order of the store's history. Those that were already compacted come
    /// first, sorted by size, because the largest displaced the others.
    /// </summary>
    private ModelState ExpireLeases(ModelState state)
    {
        var ended = state.Leases.Keys.Except(choices.Leases()).ToArray();
        var order = ended.Length > 1
            ? choices.ExpiredFrom(state.Revision + 1).ConvertAll(key => State.Keys.GetValueOrDefault(key)?.Lease ?? 0)
            : [];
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

    /// <summary>A revision may be compacted only while the history including it exceeds the limit.</summary>
    private ModelState FollowCompaction(ModelState state)
    {
        var status = choices.Status();
        if (status.Revision != state.Revision)
        {
            Violate(Text($"the store has reached revision {status.Revision}, ")
                + Text($"and the model revision {state.Revision} after the same commands"));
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

    /// <summary>Records an acknowledged grant or renewal, which may arrive after the lease has expired.</summary>
    private void RecordAcknowledgment(ModelLease lease, TimeSpan sentAt)
    {
        lease.SentAt = lease.SentAt > sentAt ? lease.SentAt : sentAt;
        CheckNotEarly(lease);
    }

    private void CheckNotEarly(ModelLease lease)
    {
        if (lease is { ExpiredAt: { } end, SentAt: { } sent } && end - sent < lease.TimeToLive)
        {
            Violate(NotEarly, Manual, Text($"lease {lease.Id} of {lease.TimeToLive.TotalMilliseconds} ms expired at ")
                + Text($"{end.TotalMilliseconds:0.###} ms, {(end - sent).TotalMilliseconds:0.###} ms after a grant ")
                + "or renewal was sent that was acknowledged");
        }
    }

    private TimeSpan ExpiryDeadline(ModelLease lease) =>
        (HealthySince > lease.RenewedAt ? HealthySince.Value : lease.RenewedAt) + bounds.MaxLifetime(lease.TimeToLive);

    private void CheckNotLate(ModelLease lease)
    {
        if (HealthySince is { } since && now() > ExpiryDeadline(lease))
        {
            Violate(NotLate, Manual, Text($"lease {lease.Id} of {lease.TimeToLive.TotalMilliseconds} ms, renewed at ")
                + Text($"{lease.RenewedAt.TotalMilliseconds:0} ms, ")
                + Text($"still exists after {ExpiryDeadline(lease).TotalMilliseconds:0} ms with the keys ")
                + Text($"[{string.Join(", ", State.KeysOf(lease.Id))}]; ")
                + Text($"the faults healed at {since.TotalMilliseconds:0} ms"));
        }
    }
}

/// <summary>The bounds on the store's choices.</summary>
/// <param name="MaxLifetime">The longest lifetime of a lease with that time to live, without faults.</param>
internal sealed record StoreBounds(long HistoryBytes, Func<TimeSpan, TimeSpan> MaxLifetime);
