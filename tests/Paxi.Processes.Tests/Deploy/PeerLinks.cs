using System.Net;
using System.Net.Sockets;
using Paxi.Actors.Configuration;
using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Processes.Tests.Deploy;

/// <summary>
/// Forwards the Akka.Remote ports of a cluster, so that a test can cut off one process without privileges. The route
/// <c>/partition</c> would still let that process pass the requests of its callers to the other replicas.
/// </summary>
internal sealed class PeerLinks(ProcessCluster cluster) : IDisposable
{
    private const int None = -1;

    private readonly List<TcpListener> _listeners = [];
    private volatile int _cutOff = None;

    public void StartReplicas()
    {
        var replicas = PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None).Replicas;
        foreach (var (index, port) in FreePorts.Take(cluster.Count).Index())
        {
            _listeners.Add(new TcpListener(IPAddress.Loopback, replicas[index].Remote.Port!.Value));
            _listeners[index].Start();
            _ = AcceptAsync(_listeners[index], index, port);
            cluster.StartWithSettings(index, $"akka.remote.dot-netty.tcp.port = {port}");
        }
    }

    /// <summary>From now on, drops all bytes between this replica and the others.</summary>
    public void CutOff(int index) => _cutOff = index;

    public void Dispose() => _listeners.ForEach(static listener => listener.Dispose());

    private async Task AcceptAsync(TcpListener listener, int target, int port)
    {
        while (true)
        {
            _ = ForwardAsync(await listener.AcceptTcpClientAsync(), target, port);
        }
    }

    private async Task ForwardAsync(TcpClient accepted, int target, int port)
    {
        using TcpClient caller = accepted, replica = new();
        await replica.ConnectAsync(IPAddress.Loopback, port);
        var isCut = new Lazy<Task<bool>>(async () => target == _cutOff || await IsFromCutOffAsync(caller.Client));
        await Task.WhenAny(CopyAsync(caller, replica), CopyAsync(replica, caller));

        async Task CopyAsync(TcpClient from, TcpClient to)
        {
            var buffer = new byte[16 << 10];
            to.NoDelay = true;
            while (await from.GetStream().ReadAsync(buffer) is > 0 and var count)
            {
                if (_cutOff == None || !await isCut.Value)
                {
                    await to.GetStream().WriteAsync(buffer.AsMemory(0, count));
                }
            }
        }
    }

    private async Task<bool> IsFromCutOffAsync(Socket accepted) =>
        (await ExternalProgram.RunAsync("ss", "-Htnp", $"src {accepted.RemoteEndPoint} dst {accepted.LocalEndPoint}"))
            .Contains($"pid={cluster[_cutOff].Id},", StringComparison.Ordinal);
}
