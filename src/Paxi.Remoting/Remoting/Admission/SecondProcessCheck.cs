using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

// A clone of a machine announces the address of its original. Akka keeps one association for each address, so the
// clone would take the original's connection, and its messages would count as the original's. An address therefore
// belongs to the process that answers there, which the UID in its handshake identifies:
//
//   At the address that an inbound peer announces     The peer
//   the peer itself answers                           is admitted
//   another process answers                           is refused, until it answers there itself
//   nothing answers, or an unrelated process          is admitted, and checked again while it stays connected
//
// DNS may lead to the wrong process, so what the links know of the journals (PeerProcesses.cs) comes first:
//
// - A connected process with the voting journal keeps the address while it answers at the IP address of its connection.
//   A replaced machine has no such protection, so it cannot keep its successor out.
// - A process with a wrong journal refutes only a peer whose journal is known to be wrong too.
//
// An unexpected source address only causes the question. It is no reason to refuse a peer, because NAT, a proxy and
// stale DNS have the same effect.

/// <summary>Whether an inbound peer is the process at the address that it announces.</summary>
internal enum AddressClaim
{
    Accepted,
    Unconfirmed,
    Refuted,
}

/// <summary>Refuses a peer that announces the address of another running process. Thread-safe.</summary>
/// <param name="exchange">Exchanges a handshake at the endpoint, or else wherever the name leads.</param>
/// <param name="shutdown">Ends all waiting.</param>
internal sealed class SecondProcessCheck(
    ActorSystem system, SocketSettings settings,
    Func<Address, IPEndPoint?, CancellationToken, Task<HandshakeAnswer?>> exchange, PeerWarnings warnings,
    CancellationToken shutdown)
{
    private const int MaxRemembered = 1024;

    /// <summary>A peer whose address is silent, as with stale DNS or a one-way firewall, waits this long.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A process that accepts the connection may only be busy. The peer's Akka waits for 15 s.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(8);

    /// <summary>How long a refused connection stays open, which limits the rate of the peer's attempts.</summary>
    private static readonly TimeSpan RefusalDelay = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(5);

    private readonly ClusterIds _clusters = ClusterIds.Of(system);
    private readonly SocketDialer _dialer = new(settings);

    /// <summary>These processes stay refused while their original restarts. The value is its UID.</summary>
    private readonly ConcurrentDictionary<(string Name, int Uid), int> _refuted = new();

    public async Task<AddressClaim> CheckAsync(AdmittedPeer peer)
    {
        // A client is never dialled.
        if (peer.Slot is not null)
        {
            return AddressClaim.Accepted;
        }

        // A peer on Akka's own transport does not say whether it is a client.
        if (PeerInfo.Find(peer.Frame.Memory) is null)
        {
            return AddressClaim.Accepted;
        }

        var process = (Name: PeerInfo.NameOf(peer.Handshake.Origin), Uid: (int)peer.Handshake.Uid);
        int? earlierRival = _refuted.TryGetValue(process, out var uid) ? uid : null;
        var hasOther = _clusters.HasOtherProcess(process.Name, process.Uid);

        // Both questions run at once, because their timeouts together exceed that of the peer's Akka.
        var atName = AskAtNameAsync(peer, isContested: hasOther || earlierRival is not null);
        if (hasOther && _clusters.Processes.FindVoter(process.Name) is { } voter && voter.Uid != process.Uid
            && await AskAtIpAsync(peer.Handshake.Origin, voter.Ip).ConfigureAwait(false) == voter.Uid)
        {
            return Refute(process, voter.Uid);
        }

        var owner = await atName.ConfigureAwait(false);
        if (owner == process.Uid)
        {
            _refuted.TryRemove(process, out _);
            return AddressClaim.Accepted;
        }

        return (owner ?? earlierRival) is { } rival && !HasBetterJournal(process.Name, process.Uid, rival)
            ? Refute(process, rival)
            : AddressClaim.Unconfirmed;
    }

    /// <summary>
    /// Closes the socket, and reports the peer if it is still connected by then. A process that has ended is no second
    /// process: its connection may have waited in the backlog while it was restarted.
    /// </summary>
    public async Task RefuseAsync(Socket socket, AdmittedPeer peer)
    {
        using var tls = peer.Tls;
        using var closing = socket;
        using var delay = new CancellationTokenSource(RefusalDelay);
        try
        {
            using var stream = new NetworkStream(socket);
            await stream.CopyToAsync(Stream.Null, delay.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            var origin = peer.Handshake.Origin;
            var source = SocketSettings.Bracketed(peer.From.Address.ToString());
            warnings.Warn($"refusing a second process at {source}, which announces the address "
                + $"{Refused.Line(ConnectionRejection.PeerAt(origin))} of another process. If it is a copy or an old "
                + "machine, stop it. If it is the successor, stop the other, and make that address lead to it");
            system.EventStream.Publish(new SecondProcessRefused(PeerInfo.NameOf(origin), source));
        }
    }

    /// <summary>Closes the connection of an unconfirmed peer if another process refutes it later.</summary>
    public async Task RecheckAsync(SocketConnection connection, AdmittedPeer peer)
    {
        var claim = AddressClaim.Unconfirmed;
        while (claim == AddressClaim.Unconfirmed)
        {
            await Task.Delay(RecheckInterval, shutdown).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (connection.IsClosed || shutdown.IsCancellationRequested)
            {
                return;
            }

            claim = await CheckAsync(peer).ConfigureAwait(false);
        }

        if (claim == AddressClaim.Refuted)
        {
            connection.Close(DisassociateInfo.Unknown);
        }
    }

    private bool HasBetterJournal(string name, int uid, int rival)
    {
        var known = _clusters.Processes;
        return known.FindVoter(name)?.Uid == uid
            || (known.HasWrongJournal(name, rival) && !known.HasWrongJournal(name, uid));
    }

    private AddressClaim Refute((string Name, int Uid) process, int rival)
    {
        if (_refuted.Count >= MaxRemembered)
        {
            _refuted.Clear();
        }

        _refuted[process] = rival;
        return AddressClaim.Refuted;
    }

    /// <summary>The UID of the process to which the peer's name leads; null for none, or an unrelated one.</summary>
    /// <param name="isContested">Whether another process has this address too, perhaps behind the same NAT.</param>
    private async Task<int?> AskAtNameAsync(AdmittedPeer peer, bool isContested)
    {
        var (origin, uid, source) = (peer.Handshake.Origin, (int)peer.Handshake.Uid, peer.From.Address);
        IPEndPoint endpoint;
        IPEndPoint? other;
        try
        {
            (endpoint, other) = await settings.ResolveAsync(origin.Host, origin.Port ?? 0)
                .WaitAsync(ConnectTimeout, shutdown).ConfigureAwait(false);
        }
        catch (Exception fault)
            when (fault is SocketException or OperationCanceledException or TimeoutException or ArgumentException)
        {
            return null;
        }

        if (!isContested && (source.Equals(endpoint.Address) || source.Equals(other?.Address)))
        {
            return uid;
        }

        var answer = await AskAsync(endpoint, other, timeout => exchange(origin, null, timeout)).ConfigureAwait(false);

        // A stale record may lead to a process with another name.
        if (answer is null || !answer.IsFrom(origin))
        {
            return null;
        }

        // It may also lead to another cluster that uses the same names.
        var isForeign = _clusters.Own != 0 && answer.Ids.Cluster > 0 && answer.Ids.Cluster != _clusters.Own;
        return (int)answer.Uid != uid && (isForeign || answer.IsDenied) ? null : (int)answer.Uid;
    }

    private async Task<int?> AskAtIpAsync(Address origin, IPAddress ip)
    {
        var endpoint = new IPEndPoint(ip, origin.Port ?? 0);
        var answer = await AskAsync(endpoint, other: null, timeout => exchange(origin, endpoint, timeout))
            .ConfigureAwait(false);
        return (int?)answer?.Uid;
    }

    private async Task<HandshakeAnswer?> AskAsync(
        IPEndPoint endpoint, IPEndPoint? other, Func<CancellationToken, Task<HandshakeAnswer?>> ask)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(shutdown);
        try
        {
            timeout.CancelAfter(ConnectTimeout);
            (await _dialer.ConnectAsync(endpoint, other, timeout.Token).ConfigureAwait(false)).Dispose();
        }
        catch (Exception fault) when (fault is SocketException or OperationCanceledException or ArgumentException)
        {
            return null;
        }

        timeout.CancelAfter(AnswerTimeout);
        return await ask(timeout.Token).ConfigureAwait(false);
    }
}

/// <summary>A message that helps the links to find out at which address a peer runs.</summary>
internal interface IPeerAddressMessage : INoSerializationVerificationNeeded;

/// <summary>Published on the event stream for each connection that <see cref="SecondProcessCheck"/> refuses.</summary>
/// <param name="Name">The <see cref="PeerInfo.NameOf"/> the address that the process announces.</param>
/// <param name="Source">The IP address from which it connects.</param>
internal sealed record SecondProcessRefused(string Name, string Source) : IPeerAddressMessage;
