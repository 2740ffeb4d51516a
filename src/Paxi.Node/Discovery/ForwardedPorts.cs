using Akka.Actor;
using Paxi.Client.Members;
using Paxi.Remoting.Transport;

namespace Paxi.Node.Discovery;

/// <summary>
/// Finds out whether a replica can be reached only through the address that the user gave, as with
/// <c>kubectl port-forward</c>, and routes an actor system's connections there. Thread-safe.
/// </summary>
internal sealed class ForwardedPorts
{
    /// <summary>How long an advertised address may be silent before it counts as unreachable.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<Address, Address> _contacts = [];

    /// <returns>Whether the system now reaches <paramref name="advertised"/> through the contact.</returns>
    public async Task<bool> TryRouteAsync(
        ActorSystem system, Address advertised, Address contact, CancellationToken cancellation)
    {
        var routes = ContactRoutes.Of(system);
        if ((contact.Host == "localhost" && advertised.Equals(contact.WithHost("127.0.0.1")))
            || await routes.ProbeAsync(contact, sendsToken: false, cancellation) is not { } atContact
            || MemberProbes.NameIn(atContact, contact) is not { } name)
        {
            return false;
        }

        // On this network, the advertised address may belong to another cluster, so the same process must answer.
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        var direct = await routes.ProbeAsync(name, sendsToken: false, timeout.Token);
        cancellation.ThrowIfCancellationRequested();
        if (direct?.Uid == atContact.Uid)
        {
            return false;
        }

        lock (_contacts)
        {
            _contacts[advertised] = contact;
            routes.SetRoutes(_contacts.Select(static pair => (pair.Key, pair.Value)));
        }

        return true;
    }
}
