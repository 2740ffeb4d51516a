using System.Globalization;
using System.Net.Sockets;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;

namespace Paxi.Node.Common;

/// <summary>
/// Checks whether anything listens at the replicas' addresses. The client would retry them until its timeout, which is
/// right for a restarting replica but wrong if nothing was started.
/// </summary>
internal static class Listeners
{
    /// <summary>
    /// An address that neither accepts nor refuses a connection within this time may still belong to a replica.
    /// </summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Returns null as soon as one address does not refuse a connection. Otherwise it returns a one-line error.
    /// </summary>
    /// <param name="settings">Where the replicas should be.</param>
    /// <param name="first">The replica to try first. If it accepts at once, no other is tried.</param>
    /// <param name="cancellation">Ends the wait with null, because a caller that cancels needs no reason.</param>
    public static async Task<string?> FindNobodyAsync(
        PaxiSettings settings, ReplicaId first, CancellationToken cancellation)
    {
        var nearest = settings.Find(first);
        var atNearest = MayListenAsync(nearest, cancellation);
        await Task.WhenAny(atNearest, Task.Delay(NameResolver.SlowAfter, cancellation));
        if (atNearest.IsCompleted && await atNearest)
        {
            return null;
        }

        var others = settings.Replicas.Where(replica => replica.Id != first).ToArray();
        await foreach (var mayListen in Task.WhenEach(
            others.Select(replica => MayListenAsync(replica, cancellation)).Append(atNearest)))
        {
            if (await mayListen)
            {
                return null;
            }
        }

        var rest = others.Length switch
        {
            0 => "",
            1 => $" or at {Place(others[0])}",
            _ => string.Create(
                CultureInfo.InvariantCulture, $" or at the other {others.Length} addresses of {settings.Source}"),
        };
        return $"no replica is listening at {Place(nearest)}{rest}; start the cluster with paxi up or paxi server";
    }

    private static async Task<bool> MayListenAsync(ReplicaAddress replica, CancellationToken cancellation) =>
        await ListensAsync(replica, cancellation) ?? true;

    /// <summary>Whether the address accepts a connection; null after a timeout or a cancellation.</summary>
    public static async Task<bool?> ListensAsync(ReplicaAddress replica, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(ConnectTimeout);
        using var socket = new TcpClient();
        try
        {
            var found = await NameResolver.Shared.ResolveAsync(replica.Remote.Host, timeout.Token);
            await socket.ConnectAsync(found, replica.Remote.Port!.Value, timeout.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static string Place(ReplicaAddress replica) =>
        string.Create(CultureInfo.InvariantCulture, $"{replica.Remote.Host}:{replica.Remote.Port}");
}
