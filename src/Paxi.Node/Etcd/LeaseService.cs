using System.Collections.Concurrent;
using System.Threading.Channels;
using Grpc.Core;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>etcd's Lease service, on the leases of the store.</summary>
internal sealed class LeaseService(Backend backend) : Lease.LeaseBase
{
    /// <summary>The minimum and maximum time to live are the same as etcd's defaults.</summary>
    private const long MinSeconds = 2;

    private const long MaxSeconds = 9_000_000_000;

    /// <summary>A stream is not read further while this many of its keep-alives are unanswered.</summary>
    private const int MaxUnanswered = 4 * RenewLeases.MaxIds;

    /// <summary>The number of leases whose remaining time one call reads at once.</summary>
    private const int MaxLookups = 512;

    private const int MaxRecentGrants = 4096;

    private static readonly WriteOptions Buffered = new(WriteFlags.BufferHint);

    /// <summary>The order of recent grants. It breaks ties in a listing, because expiry times are coarse.</summary>
    private readonly ConcurrentQueue<long> _recentGrants = new();

    private readonly Renewals _renewals = new(ids => backend.SendAsync(new RenewLeases(ids), null));

    public override async Task<LeaseTimeResponse> LeaseGrant(LeaseGrantRequest request, ServerCallContext context)
    {
        var seconds = request.Seconds > MaxSeconds ? throw Errors.LeaseTooLong : Math.Max(MinSeconds, request.Seconds);
        var id = request.Id != 0 ? request.Id : LeaseManager.NewId();
        var grant = new GrantLease(TimeSpan.FromSeconds(seconds)) { Id = id };
        var lease = await backend.WriteAsync<LeaseResult>(grant, context);
        _recentGrants.Enqueue(lease.Id);
        if (_recentGrants.Count > MaxRecentGrants)
        {
            _recentGrants.TryDequeue(out _);
        }

        return new LeaseTimeResponse { Header = backend.Header(lease.Revision), Id = lease.Id, Seconds = Seconds(lease.TimeToLive) };
    }

    public override async Task<HeaderResponse> LeaseRevoke(LeaseRequest request, ServerCallContext context) =>
        backend.HeaderAlone((await backend.WriteAsync<StoreResult>(new RevokeLease(request.Id), context)).Revision);

    public override Task LeaseKeepAlive(
        IAsyncStreamReader<LeaseRequest> requestStream, IServerStreamWriter<LeaseTimeResponse> responseStream,
        ServerCallContext context) =>
        backend.HoldAsync(context, async cancellation =>
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var unanswered = Channel.CreateBounded<Renewal>(
                new BoundedChannelOptions(MaxUnanswered) { SingleReader = true, SingleWriter = true });
            var reading = ReadKeepAlivesAsync(requestStream, RenewalsOf(context), unanswered.Writer, end.Token);
            try
            {
                await AnswerAsync(unanswered.Reader, responseStream, cancellation);
            }
            finally
            {
                await end.CancelAsync();
                await reading;
            }
        });

    public override async Task<LeaseTimeToLiveResponse> LeaseTimeToLive(LeaseTimeToLiveRequest request, ServerCallContext context)
    {
        var reply = await backend.SendAsync(
            new GetLease(request.Id) { WantsKeys = request.Keys, Mode = backend.Linearizable }, context);
        if (reply.Store is StoreRefusal { Fault: StoreFault.NoSuchLease } refusal)
        {
            return new LeaseTimeToLiveResponse { Header = backend.Header(refusal.Revision), Id = request.Id, Seconds = -1 };
        }

        var lease = (LeaseResult)backend.Done(reply, isRepeatable: true).Store!;
        return new LeaseTimeToLiveResponse
        {
            Header = backend.Header(lease.Revision),
            Id = lease.Id,
            Seconds = Seconds(lease.Remaining),
            GrantedSeconds = Seconds(lease.TimeToLive),
            Keys = { lease.Keys.Select(Responses.Bytes) },
        };
    }

    /// <summary>As in etcd, the lease that expires first is listed first.</summary>
    public override async Task<LeaseLeasesResponse> LeaseLeases(Nothing request, ServerCallContext context)
    {
        var leases = new List<(TimeSpan Remaining, long Id)>();
        for (var from = long.MinValue; ;)
        {
            var page = await backend.ReadAsync<LeasesResult>(new ListLeases(from), context);
            foreach (var ids in page.Ids.Chunk(MaxLookups))
            {
                context.CancellationToken.ThrowIfCancellationRequested();
                leases.AddRange(await Task.WhenAll(ids.Select(async id => (await RemainingAsync(id, context), id))));
            }

            if (!page.HasMore)
            {
                var grants = _recentGrants.Index().ToLookup(static grant => grant.Item, static grant => grant.Index);
                var sorted = leases.OrderBy(lease => (lease.Remaining, grants[lease.Id].LastOrDefault(-1)))
                    .Select(static lease => new ListedLease { Id = lease.Id });
                return new LeaseLeasesResponse { Header = backend.Header(page.Revision), Leases = { sorted } };
            }

            from = page.Ids[^1] + 1;
        }
    }

    private static long Seconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerSecond;

    /// <summary>Zero for a lease that has expired or was revoked.</summary>
    private async Task<TimeSpan> RemainingAsync(long id, ServerCallContext call)
    {
        var reply = await backend.SendAsync(new GetLease(id) { Mode = backend.Linearizable }, call);
        return reply.Store is StoreRefusal { Fault: StoreFault.NoSuchLease }
            ? TimeSpan.Zero
            : ((LeaseResult)backend.Done(reply, isRepeatable: true).Store!).Remaining;
    }

    /// <summary>A command has one user's permissions, so a user limited to some keys gets separate batches.</summary>
    private Renewals RenewalsOf(ServerCallContext call) => EtcdCall.Of(call).Access?.WriteScope is null
        ? _renewals
        : new Renewals(ids => backend.SendAsync(new RenewLeases(ids), call));

    /// <summary>Reads the requests. The channel reports their end or an error after the last one.</summary>
    private static async Task ReadKeepAlivesAsync(
        IAsyncStreamReader<LeaseRequest> requests, Renewals renewals, ChannelWriter<Renewal> unanswered,
        CancellationToken cancellation)
    {
        try
        {
            while (await requests.MoveNext(cancellation))
            {
                await unanswered.WriteAsync(renewals.Add(requests.Current.Id), cancellation);
            }

            unanswered.Complete();
        }
        catch (Exception fault)
        {
            unanswered.Complete(fault);
        }
    }

    private async Task AnswerAsync(
        ChannelReader<Renewal> unanswered, IServerStreamWriter<LeaseTimeResponse> responses, CancellationToken cancellation)
    {
        await foreach (var renewal in unanswered.ReadAllAsync(cancellation))
        {
            var result = (RenewResult)backend.Done(await renewal.Reply.WaitAsync(cancellation), isRepeatable: true).Store!;
            // The responses to one batched command are flushed together.
            var isMoreReady = unanswered.TryPeek(out var next) && next.Reply == renewal.Reply;
            responses.WriteOptions = isMoreReady ? Buffered : null;
            var (header, seconds) = (backend.Header(result.Revision), Seconds(result.TimesToLive[renewal.Index]));
            await responses.WriteAsync(new LeaseTimeResponse { Header = header, Id = renewal.Id, Seconds = seconds }, cancellation);
        }
    }
}
