using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.Discovery;

namespace Paxi.Node.Hosting;

/// <summary>
/// Finds the address that a seed node advertises, because an actor system drops messages for any of its other names.
/// </summary>
internal sealed class SeedLocator(Contact seed, TlsFiles? tls)
{
    /// <summary>A probe costs the seed node a connection, so its answer is used for this many searches.</summary>
    private const int SearchesPerAnswer = 10;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private Task _running = Task.CompletedTask;
    private Address? _advertised;
    private HashSet<IPAddress> _resolved = [];
    private int _uses;

    public static NodeSearch For(IEnumerable<Contact> seeds, TlsFiles? tls)
    {
        var locators = seeds.Select(seed => new SeedLocator(seed, tls)).ToList();
        return (known, found) => locators.ForEach(locator => locator.Search(known, found));
    }

    private void Search(IReadOnlyList<Address> known, Action<Address> found)
    {
        if (_running.IsCompleted)
        {
            _running = Task.Run(() => SearchAsync(known, found));
        }
    }

    private async Task SearchAsync(IReadOnlyList<Address> known, Action<Address> found)
    {
        using var timeout = new CancellationTokenSource(s_timeout);
        try
        {
            // A node that returns at another IP address is probed at once, before it could bootstrap a second cluster.
            var resolved = await NameResolver.Shared.ResolveAsync(seed.Host, timeout.Token);
            if (_advertised is null || !_resolved.SetEquals(resolved) || ++_uses % SearchesPerAnswer == 0)
            {
                _resolved = [.. resolved];
                var (there, _) = await ProtocolProbe.ExchangeAsync(seed, tls, timeout.Token);
                _advertised = there is { IsRest: false, Remote.System: PaxiSettings.SystemName } ? there.Remote : null;
            }

            if (_advertised is not null && !known.Contains(_advertised))
            {
                found(_advertised);
            }
        }
        catch (Exception fault)
            when (fault is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            // The replica reports which voters it misses, and searches again.
            _advertised = null;
        }
    }
}
