using System.Net;
using Microsoft.AspNetCore.Connections;
using Paxi.Actors.Security;

namespace Paxi.Node.Rest;

/// <summary>
/// The connections on which nobody has shown a right yet: so many, for so long, whatever they send meanwhile. When there
/// are too many the oldest of the address with the most is closed, not the new one: else strangers could keep users out.
/// </summary>
/// <param name="expectsIdle">
/// Whether clients connect before they have a call to make, as those of gRPC do. A connection that times out without a
/// call is then closed without counting as a refusal.
/// </param>
internal sealed class Strangers(RestLimits limits, Refused refused, bool expectsIdle)
{
    private readonly Dictionary<string, LinkedList<Visit>> _waiting = new(StringComparer.Ordinal);
    private int _count;

    /// <summary>A peer as the log names it.</summary>
    public static string Name(IPAddress? address) => (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "?";

    /// <summary>Around the whole of a connection, its handshake included.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var visit = new Visit(this, connection, Name((connection.RemoteEndPoint as IPEndPoint)?.Address));
        connection.Features.Set(visit);
        if (Add(visit) is { } oldest)
        {
            Close(oldest, $"more than {limits.Strangers} connections have shown no right, and it has the most of them");
        }

        await using var timer = limits.Time.CreateTimer(_ => Expire(visit), null, limits.Patience, Timeout.InfiniteTimeSpan);
        try
        {
            await next(connection);
        }
        finally
        {
            Remove(visit);
        }
    }

    /// <returns>Who must make room.</returns>
    private Visit? Add(Visit visit)
    {
        lock (_waiting)
        {
            if (!_waiting.TryGetValue(visit.Peer, out var own))
            {
                _waiting[visit.Peer] = own = [];
            }

            visit.Place = own.AddLast(visit);
            if (++_count <= limits.Strangers)
            {
                return null;
            }

            var oldest = _waiting.Values.MaxBy(static visits => (visits.Count, -visits.First!.Value.Since))!.First!.Value;
            Remove(oldest);
            return oldest;
        }
    }

    /// <returns>False when it was admitted or closed before.</returns>
    private bool Remove(Visit visit)
    {
        lock (_waiting)
        {
            if (visit.Place is not { List: { } own } place)
            {
                return false;
            }

            own.Remove(place);
            (visit.Place, _count) = (null, _count - 1);
            if (own.Count == 0)
            {
                _waiting.Remove(visit.Peer);
            }

            return true;
        }
    }

    private void Expire(Visit visit)
    {
        if (!Remove(visit))
        {
            return;
        }

        if (expectsIdle && !visit.HasCalled)
        {
            visit.Connection.Abort();
        }
        else
        {
            Close(visit, $"its connection has shown no right within {limits.Patience.TotalSeconds:0} s");
        }
    }

    private void Close(Visit visit, string reason)
    {
        refused.Report(visit.Peer, reason, "limit");
        visit.Connection.Abort();
    }

    /// <summary>One connection; a feature of it and of its requests.</summary>
    internal sealed class Visit(Strangers strangers, ConnectionContext connection, string peer)
    {
        private int _calls;

        public ConnectionContext Connection => connection;

        public string Peer => peer;

        public long Since { get; } = System.Diagnostics.Stopwatch.GetTimestamp();

        /// <summary>Null once it is no stranger's.</summary>
        public LinkedListNode<Visit>? Place { get; set; }

        /// <summary>Whose certificate it has, once that was looked up.</summary>
        public Caller? Holder { get; set; }

        public bool HasCalled => Volatile.Read(ref _calls) > 0;

        /// <summary>How many were counted, with this one: where one connection carries many at a time.</summary>
        public int CountCall() => Interlocked.Increment(ref _calls);

        public void Admit()
        {
            if (Place is not null)
            {
                strangers.Remove(this);
            }
        }
    }
}

/// <summary>What strangers may cost.</summary>
/// <param name="Strangers">Connections at a time that have shown no right.</param>
/// <param name="Patience">For a handshake; and from the start of a connection until it has shown a right.</param>
/// <param name="Time">The clock of that.</param>
internal sealed record RestLimits(int Strangers, TimeSpan Patience, TimeProvider Time)
{
    public static RestLimits Default { get; } = new(1024, TimeSpan.FromSeconds(10), TimeProvider.System);
}
