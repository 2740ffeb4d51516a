using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Bench.Versus;

/// <summary>
/// Measures whether leases are kept alive and expire on time. It grants leases with one key each, renews each three
/// times per TTL as etcd's clients do, evenly spread over time, and then lets them expire. A lease is due one TTL after
/// its last successful renewal was sent. It has expired when a watcher sees the deletion of its key.
/// </summary>
internal sealed class LeasePart
{
    private const char Prefix = 'l';
    private const int Granters = 256;
    private const int RenewalsPerTtl = 3;

    /// <summary>The slowest expiry rate that the timeout allows for: half of etcd's own rate limit.</summary>
    private const double MinExpiriesPerSecond = 500;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(20);

    private readonly VersusSpec _spec;
    private readonly Session _session;
    private readonly long _start = Stopwatch.GetTimestamp();

    /// <summary>Indexed by lease ID, starting at 1.</summary>
    private readonly LeaseState[] _leases;

    private long _renewals, _reopened, _ended;

    private LeasePart(VersusSpec spec, Session session) =>
        (_spec, _session, _leases) = (spec, session, new LeaseState[spec.Leases + 1]);

    private double Now => Stopwatch.GetElapsedTime(_start).TotalSeconds;

    public static void Announce(VersusSpec spec, TextWriter output)
    {
        output.WriteLine($"leases: {spec.Leases:N0} with a TTL of {spec.LeaseTtl} s and one key each, "
            + $"kept alive for {spec.LeaseSeconds} s, then left to expire");
        output.WriteLine($"  system granted s {"renewals",10} reopened {"lost",6} {"keys",8} {"early",6} unended  "
            + $"late s: {"min",6} {"p50",6} {"p99",6} {"max",6}  µs / renewal: {Cost.Heading}");
    }

    public static async Task<IFinding> RunAsync(VersusSpec spec, Contender system, TextWriter output, CancellationToken cancellation)
    {
        using var session = await system.ConnectAsync(spec.Connections, cancellation);
        var found = await new LeasePart(spec, session).MeasureAsync(system, cancellation);
        output.WriteLine($"  {found.System,-6} {found.GrantSeconds,9:0.0} {found.Renewals,10:N0} {found.Reopened,8} {found.Lost,6} {found.Keys,8:N0} "
            + $"{found.Early,6} {found.Unended,7} {"",8} {found.LateSeconds?.ToString(),27} {"",14} {found.ProcessorUs}");
        Turns.Warn(output, found.Warning);
        return found;
    }

    private async Task<Finding> MeasureAsync(Contender system, CancellationToken cancellation)
    {
        var (key, end) = Session.Keys(Prefix);
        var deletions = new WatchCreateRequest { Key = key, RangeEnd = end, Filters = { WatchCreateRequest.Types.Filter.NoPut } };
        var watching = _session.WatchAsync(0, deletions, RecordDeletions);
        using var renew = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var renewing = RenewAsync(renew.Token);
        double granted;
        long keys, renewals;
        Cost cost;
        try
        {
            var value = ByteString.CopyFrom(Session.Value(_spec.ValueBytes));
            await Session.LoopAsync(Granters, (client, step) => GrantAsync(system.Name, client, step + 1, value), cancellation);
            (granted, renewals, var before) = (Now, _renewals, Turns.Sample(system));
            await await Task.WhenAny(renewing, Task.Delay(TimeSpan.FromSeconds(_spec.LeaseSeconds), cancellation));
            renewals = _renewals - renewals;
            cost = Turns.CostSince(before, system, _session.Leader, renewals);
            keys = await _session.CountAsync(Prefix, cancellation);
        }
        finally
        {
            await renew.CancelAsync();
            await renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var renewalsEndedAt = Now;
        var timeout = Session.Timeout + TimeSpan.FromSeconds(_spec.LeaseTtl + (_spec.Leases / MinExpiriesPerSecond));

        // The machine is idle until the first expiry, which would hide a saturation after it.
        var hasStarted = await Session.UntilAsync(() => _ended > 0 || watching.IsCompleted, timeout, cancellation);
        var cpu = CpuSample.Take();
        await Session.UntilAsync(
            () => !hasStarted || _ended >= _spec.Leases || watching.IsCompleted, timeout, cancellation);
        double[] late = [.. _leases.Where(static lease => lease.Ended > 0)
            .Select(lease => lease.Ended - lease.Confirmed - _spec.LeaseTtl).Order()];
        var lost = _leases.Count(lease => lease.IsRefused || (lease.Ended > 0 && lease.Ended < renewalsEndedAt));
        return new Finding(
            system.Name, _spec.Leases, granted, renewals, _reopened, lost, keys, late.Count(static time => time < 0), _spec.Leases - late.Length,
            late.Length == 0
                ? null
                : new Lateness(late[0], late[late.Length / 2], late[(int)(late.Length * 0.99)], late[^1]),
            cost, CpuUse.Warning([CpuSample.Take().Since(cpu)]));
    }

    private async Task<bool> GrantAsync(string system, int client, long id, ByteString value)
    {
        if (id > _spec.Leases)
        {
            return false;
        }

        var sent = Now;
        if ((await _session.GrantAsync(client, id, _spec.LeaseTtl))?.Seconds != _spec.LeaseTtl)
        {
            throw new BenchException($"{system} did not grant lease {id} with a TTL of {_spec.LeaseTtl} s");
        }

        Volatile.Write(ref _leases[id].Confirmed, sent);
        return await _session.PutAsync(client, Session.Key(Prefix, id), value, id) is not null
            ? true
            : throw new BenchException($"{system} did not store the key of lease {id}");
    }

    /// <summary>Renews the leases round-robin until cancelled, skipping any with an unanswered renewal.</summary>
    private async Task RenewAsync(CancellationToken cancellation)
    {
        var streams = new KeepAliveStream?[_spec.Connections];
        for (long next = 0; ; await Task.Delay(Step, cancellation))
        {
            var (now, due) = (Now, new List<long>());
            for (; next < now * RenewalsPerTtl / _spec.LeaseTtl * _spec.Leases; next++)
            {
                var id = 1 + (next % _spec.Leases);
                ref var lease = ref _leases[id];
                if (lease is { Confirmed: > 0, IsRefused: false, Awaits: null or { HasEnded: true } })
                {
                    due.Add(id);
                }
            }

            var writes = new List<Task>();
            foreach (var ids in due.Distinct().GroupBy(id => (int)(id % streams.Length)))
            {
                var stream = streams[ids.Key];
                if (stream is null or { HasEnded: true })
                {
                    _reopened += stream is null ? 0 : 1;
                    stream = streams[ids.Key] = new KeepAliveStream(_session[ids.Key], RecordRenewal);
                }

                foreach (var id in ids)
                {
                    (_leases[id].Sent, _leases[id].Awaits) = (now, stream);
                }

                writes.Add(stream.SendAsync([.. ids]));
            }

            await Task.WhenAll(writes).WaitAsync(cancellation);
        }
    }

    private void RecordRenewal(LeaseTimeResponse answer)
    {
        ref var lease = ref _leases[answer.Id];
        (lease.Confirmed, lease.IsRefused) = answer.Seconds > 0 ? (lease.Sent, false) : (lease.Confirmed, true);
        lease.Awaits = null;
        Interlocked.Increment(ref _renewals);
    }

    private void RecordDeletions(WatchResponse response)
    {
        foreach (var change in response.Events)
        {
            _leases[int.Parse(change.Kv.Key.Span[2..], CultureInfo.InvariantCulture)].Ended = Now;
            Interlocked.Increment(ref _ended);
        }
    }

    /// <summary>The state of one lease. Times are seconds from the start, or 0 before the event.</summary>
    private struct LeaseState
    {
        public double Sent;
        public double Confirmed;
        public double Ended;
        public bool IsRefused;
        public volatile KeepAliveStream? Awaits;
    }

    private sealed record Lateness(double Least, double P50, double P99, double Most)
    {
        public override string ToString() => $"{Least,6:0.00} {P50,6:0.00} {P99,6:0.00} {Most,6:0.00}";
    }

    /// <param name="Reopened">Streams of keep-alives that the server ended.</param>
    /// <param name="Lost">Leases that expired during the renewals, even if a late renewal was the cause.</param>
    /// <param name="Keys">The number of keys when the renewals stopped.</param>
    /// <param name="Early">Leases that expired before they were due.</param>
    /// <param name="Unended">Leases whose expiry was never observed.</param>
    private sealed record Finding(
        string System, int Leases, double GrantSeconds, long Renewals, long Reopened, int Lost, long Keys, int Early, int Unended,
        Lateness? LateSeconds, Cost ProcessorUs, string? Warning) : IFinding
    {
        public bool IsSound => Lost + Early + Unended == 0 && Keys == Leases;
    }
}
