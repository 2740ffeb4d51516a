using System.Collections.Concurrent;
using System.Net.Sockets;
using Paxi.Bench.Processes;
using Paxi.Bench.Versus;
using Paxi.Node.Configuration;
using Paxi.TestKit.Ports;

namespace Paxi.Bench.MultiRegion;

/// <summary>
/// Emulates the delays between regions for the processes of one cluster on this machine. Each member advertises the
/// port of a <see cref="DelayProxy"/>, which takes the delay from the region of the calling process. It never looks at
/// the bytes, so it treats all products alike. This process counts as local everywhere, because its clients call only
/// their own region, or use a <see cref="RegionTransport"/>.
/// </summary>
internal sealed class RegionNetwork(Regions regions) : IDisposable
{
    /// <summary>Lookups are retried: a read of /proc can miss a row, and new processes are registered late.</summary>
    private const int Lookups = 3;

    private static readonly TimeSpan s_lookupInterval = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<int, int> _zoneOfProcess = new();
    private readonly List<DelayProxy> _proxies = [];

    /// <summary>Opens the port that a member advertises.</summary>
    /// <param name="zone">The member's region, from 1.</param>
    /// <returns>The port at which the member must listen.</returns>
    /// <exception cref="BenchException">The port is in use.</exception>
    public int Expose(int port, int zone)
    {
        var target = FreePorts.Take(1)[0];
        try
        {
            _proxies.Add(new DelayProxy(port, target, source => DelayOf(source, port, zone)));
            return target;
        }
        catch (SocketException fault)
        {
            throw new BenchException($"the proxy cannot listen on port {port}: {fault.Message}; try again", fault);
        }
    }

    /// <summary>Registers the region of a member's process.</summary>
    public void Place(int process, int zone) => _zoneOfProcess[process] = zone;

    public void Dispose() => _proxies.ForEach(static proxy => proxy.Dispose());

    /// <summary>Null for an unknown caller, so that nothing passes without its delay.</summary>
    private TimeSpan? DelayOf(int source, int port, int zone)
    {
        for (var lookup = 0; lookup < Lookups; lookup++)
        {
            if (SocketOwners.Find(source, port, [.. _zoneOfProcess.Keys, Environment.ProcessId]) is { } caller)
            {
                return regions.RoundTrip(_zoneOfProcess.GetValueOrDefault(caller, zone), zone) / 2;
            }

            Thread.Sleep(s_lookupInterval);
        }

        return null;
    }
}
