using System.Collections.Concurrent;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// The leases of a client where each key has its own log (<see cref="KeyLeases"/>). Granting one writes nothing. The
/// first put with its ID gives it its key, and from then on the <see cref="LeaseRenewer"/> renews that key.
/// </summary>
internal sealed class SingleKeyLeases(
    StoreClientBase store, LeaseManager leases, Func<Command, CancellationToken, Task<Reply>> send)
{
    private readonly ConcurrentDictionary<long, Binding> _held = [];
    private readonly LeaseStart _start = new(store, send);
    private volatile bool _hasKeyLogs;

    /// <summary>
    /// Grants a lease of the store if there is a total order, and otherwise a lease for a single key.
    /// </summary>
    public async Task<ILease> GrantAsync(TimeSpan timeToLive, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero);
        try
        {
            if (!_hasKeyLogs)
            {
                var grant = new GrantLease(timeToLive) { Id = LeaseManager.NewId(store.Runtime.Random) };
                return await leases.GrantAsync(grant, cancellation).ConfigureAwait(false);
            }
        }
        catch (StoreRefusedException refused) when (refused.Fault == StoreFault.NoOrder)
        {
            if (!await store.HasKeyLogsAsync(cancellation).ConfigureAwait(false))
            {
                throw;
            }

            _hasKeyLogs = true;
        }

        store.ThrowIfEnded(cancellation);
        Binding binding;
        do
        {
            binding = new Binding(KeyLeases.NewId(timeToLive, LeaseManager.NewId(store.Runtime.Random)));
        }
        while (!_held.TryAdd(binding.Id, binding));

        var lease = leases.Keep(binding, KeyLeases.TimeToLiveOf(binding.Id), store.Now, binding.Id);
        binding.Lease = lease;
        lease.Lost.UnsafeRegister(_ => _held.TryRemove(binding.Id, out var _), null);
        return lease;
    }

    /// <summary>Sends a command. A put with a lease of this client starts that lease on its key.</summary>
    public Task<Reply> SendAsync(StoreCommand command, CancellationToken cancellation) =>
        !_held.IsEmpty && command is StoreOperation operation && PutsOf(operation).Any(HasHeldLease)
            ? SendStartingAsync(operation, cancellation)
            : send(command, cancellation);

    private static IEnumerable<Put> PutsOf(StoreOperation operation) => operation switch
    {
        Put put => [put],
        Conditional conditional => conditional.Then.Concat(conditional.Else).SelectMany(PutsOf),
        _ => [],
    };

    private static IEnumerable<Put> PutsDone(StoreOperation operation, StoreResult result) => (operation, result) switch
    {
        (Put put, _) => [put],
        (Conditional conditional, ConditionalResult parts) => (parts.Succeeded ? conditional.Then : conditional.Else)
            .Zip(parts.Results).SelectMany(static part => PutsDone(part.First, part.Second)),
        _ => [],
    };

    private async Task<Reply> SendStartingAsync(StoreOperation operation, CancellationToken cancellation)
    {
        var bound = new List<Binding>();
        foreach (var put in PutsOf(operation))
        {
            if (!_held.TryGetValue(put.Lease, out var binding))
            {
                continue;
            }

            if (!binding.TryBind(put.Key))
            {
                bound.ForEach(static earlier => earlier.Unbind());
                return Replies.Failed(KeyLeases.OneKeyRule) with { Store = new StoreRefusal(StoreFault.NoOrder, 0) };
            }

            bound.Add(binding);
        }

        var sending = bound.TrueForAll(static binding => binding.IsWritten)
            ? send(operation, cancellation)
            : _start.SendAsync(operation, IsFirstPut, cancellation);
        var reply = await sending.ConfigureAwait(false);
        if (reply.Outcome == Outcome.Unknown)
        {
            return reply;
        }

        var done = reply.Outcome == Outcome.Done ? PutsDone(operation, reply.Store!) : [];
        var written = done.Select(static put => put.Lease).ToHashSet();
        foreach (var binding in bound)
        {
            if (written.Contains(binding.Id))
            {
                binding.IsWritten = true;
            }
            else
            {
                binding.Unbind();
            }
        }

        return reply;
    }

    /// <summary>Reading <see cref="ILease.Lost"/> checks the clock, so an expired lease is never started.</summary>
    private bool HasHeldLease(Put put) =>
        _held.TryGetValue(put.Lease, out var binding) && binding.Lease is { Lost.IsCancellationRequested: false };

    /// <summary>Any other put is sent as it is, so the store checks that its key has the lease.</summary>
    private bool IsFirstPut(Put put) => HasHeldLease(put) && _held.GetValueOrDefault(put.Lease) is { IsWritten: false };

    /// <summary>
    /// The key of one lease. A renewal before the key is written finds nothing and still counts, because the time to
    /// live starts only when the write is executed.
    /// </summary>
    private sealed class Binding(long id) : IKeyLease
    {
        private static readonly Conditional NoOp =
            new([], [ClientProbes.Revisions], []) { Mode = ReadMode.Any };

        private readonly Lock _gate = new();
        private string? _key;

        /// <summary>The puts that are pending, done, or of unknown outcome.</summary>
        private long _puts;
        private volatile bool _isWritten;
        private volatile bool _expectsKey;

        public long Id => id;

        public ILease? Lease { get; set; }

        /// <summary>Whether a put with this lease is known to be done.</summary>
        public bool IsWritten
        {
            get => _isWritten;
            set => _isWritten = value;
        }

        /// <summary>False if the lease has another key.</summary>
        public bool TryBind(string key)
        {
            lock (_gate)
            {
                if ((_key ??= key) != key)
                {
                    return false;
                }

                _puts++;
                return true;
            }
        }

        /// <summary>Undoes one <see cref="TryBind"/>, whose put will never be executed.</summary>
        public void Unbind()
        {
            lock (_gate)
            {
                if (--_puts == 0)
                {
                    _key = null;
                }
            }
        }

        public Conditional Renewal()
        {
            _expectsKey = IsWritten;
            return Volatile.Read(ref _key) is { } key ? KeyLeases.Renewal(key, id) : NoOp;
        }

        public bool IsRenewed(ConditionalResult result)
        {
            // The key has the lease, so a put of unknown outcome was executed.
            if (result.Results is [PutResult])
            {
                IsWritten = true;
            }

            return result.Succeeded || !_expectsKey;
        }

        public Conditional Release() => Volatile.Read(ref _key) switch
        {
            null => NoOp,
            var key when IsWritten => KeyLeases.Revocation(key, id),
            var key => KeyLeases.Abandonment(key, id),
        };
    }
}
