using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Remoting;

namespace Paxi.Node.Discovery;

/// <summary>
/// Finds out whether a replica can be reached only through the address that the user gave, as with
/// <c>kubectl port-forward</c>, and routes an actor system's connections there. Thread-safe.
/// </summary>
internal sealed class ForwardedPorts
{
    /// <summary>An advertised address counts as unreachable after two such periods of silence.</summary>
    private static readonly TimeSpan SilencePeriod = TimeSpan.FromSeconds(1);

    private readonly Dictionary<Address, Address> _contacts = [];

    /// <returns>Null if the replica stopped or restarted during the test, which must then be repeated.</returns>
    public static async Task<bool?> IsForwardedAsync(
        HandshakeExchange probe, Address contact, CancellationToken cancellation)
    {
        if (await probe(contact, sendsToken: false, cancellation) is not { } first
            || MemberProbes.NameIn(first, contact) is not { } name)
        {
            return false;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var direct = probe(name, sendsToken: false, timeout.Token);
        await Task.WhenAny(direct, Task.Delay(SilencePeriod, cancellation));

        // A paused replica is silent at both addresses, so the second period begins when the contact answers again.
        var second = await probe(contact, sendsToken: false, cancellation);
        timeout.CancelAfter(SilencePeriod);
        var answer = await direct;
        cancellation.ThrowIfCancellationRequested();

        // On this network, the advertised address may belong to another cluster, so the same process must answer.
        return answer?.Uid == first.Uid ? false : second?.Uid == first.Uid ? true : null;
    }

    /// <returns>
    /// Whether the system now reaches <paramref name="advertised"/> through the contact. Null if that is undecided.
    /// </returns>
    public async Task<bool?> TryRouteAsync(
        ActorSystem system, Address advertised, Address contact, CancellationToken cancellation)
    {
        if (contact.Host == "localhost" && advertised.Equals(contact.WithHost("127.0.0.1")))
        {
            return false;
        }

        var routes = ContactRoutes.Of(system);
        var isForwarded = await IsForwardedAsync(routes.ProbeAsync, contact, cancellation);
        if (isForwarded is not true)
        {
            return isForwarded;
        }

        lock (_contacts)
        {
            _contacts[advertised] = contact;
            routes.SetRoutes(_contacts.Select(static pair => (pair.Key, pair.Value)));
        }

        return true;
    }
}
