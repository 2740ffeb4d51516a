using System.Net.Sockets;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Asks other nodes whether they host a replica, and which cluster it belongs to. The answer comes from the actor that
/// holds their address book (the "roster").
/// </summary>
internal sealed class NodeQuestions(ActorSystem system)
{
    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(5);

    /// <summary>For how many rounds Akka.Remote drops the messages to a node after a failed connection.</summary>
    private int GatedRounds => (int)Math.Ceiling(
        system.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for") / IStartNetwork.Round);

    /// <inheritdoc cref="NodeProbe"/>
    public async Task<SeedAnswer> AskAsync(Address node, IdClaim? claim, CancellationToken cancellation)
    {
        try
        {
            for (var round = 0; !await IsConnectedAsync(node, cancellation).ConfigureAwait(false); round++)
            {
                var port = await PortProbe.ConnectAsync(node).ConfigureAwait(false);
                if (port != SocketError.Success || round > GatedRounds)
                {
                    return Unreachable(node, port);
                }

                // The node listens, so Akka.Remote may have dropped the question because of an earlier failure.
                await Task.Delay(IStartNetwork.Round, cancellation).ConfigureAwait(false);
            }

            if (await RosterLookup.FindAsync(system, node, s_askTimeout, cancellation).ConfigureAwait(false)
                is { } roster)
            {
                return SeedAnswer.Of(
                    node, await DescribeAsync(roster, claim, s_askTimeout, cancellation).ConfigureAwait(false));
            }

            return new SeedAnswer(node, SeedState.NoReplica);
        }
        catch (AskTimeoutException)
        {
            AkkaTransport.WatchConnections(system, node);
            return Unreachable(node, await PortProbe.ConnectAsync(node).ConfigureAwait(false));
        }
    }

    /// <summary>Sends the ID claim, if any, and then the question. The answer confirms both.</summary>
    /// <inheritdoc cref="RosterLookup.DescribeAsync"/>
    public static Task<ClusterInfo?> DescribeAsync(
        IActorRef roster, IdClaim? claim, TimeSpan timeout, CancellationToken cancellation)
    {
        if (claim is not null)
        {
            roster.Tell(claim.ToText(), ActorRefs.NoSender);
        }

        return RosterLookup.DescribeAsync(roster, timeout, cancellation);
    }

    private static SeedAnswer Unreachable(Address node, SocketError port) =>
        new(node, port == SocketError.ConnectionRefused ? SeedState.Down : SeedState.Silent);

    /// <summary>A missing actor and a failed connection look alike, so this asks an actor that always exists.</summary>
    private async Task<bool> IsConnectedAsync(Address node, CancellationToken cancellation) =>
        await system.ActorSelection($"{node}/user").Ask<object>(new Identify(null), s_askTimeout, cancellation)
            .ConfigureAwait(false) is ActorIdentity { Subject: not null };
}
