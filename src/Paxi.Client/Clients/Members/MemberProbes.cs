using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>
/// The requests of <see cref="MemberFinder"/>. Each uses the client's TLS settings, needs at most one permission
/// of any kind, and returns null instead of throwing. Thread-safe.
/// </summary>
internal sealed class MemberProbes(ActorSystem system, ClusterPin pin)
{
    private const int MaxResolveAttempts = 3;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(1);

    private readonly ContactRoutes _routes = ContactRoutes.Of(system);
    private readonly ClusterIds _clusters = ClusterIds.Of(system);

    /// <summary>The address that a contact point announces, or null if that is not a valid address.</summary>
    public static Address? NameIn(HandshakeAnswer answer, Address contact) => NameIn(answer.Name, contact);

    /// <inheritdoc cref="NameIn(HandshakeAnswer, Address)"/>
    public static Address? NameIn(Address origin, Address contact) =>
        Contact.FindActorSystem(origin.WithProtocol(contact.Protocol).ToString())?.Remote;

    /// <summary>From now on, every connection to the address is checked against the client's cluster ID.</summary>
    public void Expect(Address address) => _clusters.Expect(address, pin);

    public bool IsForeign(Address address) => _clusters.IsForeign(address);

    /// <summary>A load balancer may choose a frozen replica, so a late handshake is joined by another one.</summary>
    public async Task<HandshakeAnswer?> ResolveAsync(Address contact)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        List<Task<HandshakeAnswer?>> attempts = [];
        while (attempts.Count < MaxResolveAttempts && !attempts.Exists(static attempt => attempt.IsCompleted))
        {
            attempts.Add(_routes.ProbeAsync(contact, sendsToken: true, timeout.Token));
            await Task.WhenAny(Task.WhenAny(attempts), Task.Delay(ResolveInterval)).ConfigureAwait(false);
        }

        await foreach (var attempt in Task.WhenEach(attempts).ConfigureAwait(false))
        {
            if (await attempt.ConfigureAwait(false) is { } answer)
            {
                await timeout.CancelAsync().ConfigureAwait(false);
                return answer;
            }
        }

        return null;
    }

    public async Task<HandshakeAnswer?> HandshakeAsync(Address address, bool sendsToken)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        return await _routes.ProbeAsync(address, sendsToken, timeout.Token).ConfigureAwait(false);
    }

    /// <summary>Returns null unless the replica with that address answers, and belongs to the cluster.</summary>
    public async Task<HandshakeAnswer?> VerifyAsync(Address address, ulong cluster)
    {
        // On the client's network, the address may belong to another program, which must not get the token.
        var answer = await HandshakeAsync(address, sendsToken: false).ConfigureAwait(false);
        if (answer is { IsDenied: true } && answer.IsFrom(address))
        {
            answer = await HandshakeAsync(address, sendsToken: true).ConfigureAwait(false);
        }

        if (answer is null || !answer.IsFrom(address))
        {
            return null;
        }

        // A replica on Akka's own transport has no cluster ID in its handshake.
        var reported = answer.Ids.Cluster is 0
            ? (await AskAsync(address).ConfigureAwait(false))?.Deployment
            : answer.Ids.Cluster;
        return reported == cluster ? answer : null;
    }

    /// <summary>Returns null unless the replica describes the cluster that the client uses.</summary>
    /// <param name="address">The replica to ask.</param>
    /// <param name="known">The cluster ID in earlier descriptions, or null before the first.</param>
    public async Task<ClusterInfo?> DescribeAsync(Address address, ulong? known)
    {
        if (await AskAsync(address).ConfigureAwait(false) is not { Epoch: not null, Deployment: not 0 } info)
        {
            return null;
        }

        if (pin.IsOpen && _clusters.ReportedBy(address) != 0)
        {
            // The client is still comparing the clusters at its addresses.
            await pin.Chosen.WaitAsync(Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return info.Deployment == pin.Id ? info : null;
        }

        var expected = pin.IsOpen ? known : pin.Id;
        return expected is null or 0 || expected == info.Deployment ? info : null;
    }

    /// <summary>Times a request on Akka's connection to the address, which it opens if necessary.</summary>
    public Task<TimeSpan?> PingAsync(Address address)
    {
        var sentAt = Stopwatch.GetTimestamp();
        return WithRosterAsync(address, _ => Task.FromResult<TimeSpan?>(Stopwatch.GetElapsedTime(sentAt)));
    }

    private Task<ClusterInfo?> AskAsync(Address address) =>
        WithRosterAsync(address, static roster => RosterLookup.DescribeAsync(roster, Timeout, default));

    private async Task<T?> WithRosterAsync<T>(Address address, Func<IActorRef, Task<T?>> use)
    {
        try
        {
            return await RosterLookup.FindAsync(system, address, Timeout, default).ConfigureAwait(false) is { } roster
                ? await use(roster).ConfigureAwait(false)
                : default;
        }
        catch (Exception silence)
            when (silence is AskTimeoutException or OperationCanceledException or SchedulerException)
        {
            return default;
        }
    }
}
