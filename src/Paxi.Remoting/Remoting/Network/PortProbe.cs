using System.Net.Sockets;
using Akka.Actor;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Checks whether a process listens at an Akka.Remote address. A refused connection proves that none does, but a
/// timeout proves nothing.
/// </summary>
internal static class PortProbe
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    /// <summary>The answer comes as a <see cref="Probed"/>.</summary>
    public static void Ask(Address address, IActorRef asker) => _ = AskAsync(address, asker);

    private static async Task AskAsync(Address address, IActorRef asker) =>
        asker.Tell(new Probed(address, await IsRefusedAsync(address)), ActorRefs.NoSender);

    public static async Task<bool> IsRefusedAsync(Address address) =>
        await ConnectAsync(address) == SocketError.ConnectionRefused;

    /// <returns><see cref="SocketError.Success"/> if a process listens there.</returns>
    public static async Task<SocketError> ConnectAsync(Address address)
    {
        using var client = new TcpClient();
        using var timeout = new CancellationTokenSource(s_timeout);
        try
        {
            var found = await NameResolver.Shared.ResolveAsync(address.Host, timeout.Token);
            await client.ConnectAsync(found, address.Port ?? 0, timeout.Token);
            return SocketError.Success;
        }
        catch (SocketException fault)
        {
            return fault.SocketErrorCode;
        }
        catch (OperationCanceledException)
        {
            return SocketError.TimedOut;
        }
    }
}

/// <summary>The result of a <see cref="PortProbe"/>.</summary>
internal sealed record Probed(Address Address, bool IsRefused) : INoSerializationVerificationNeeded;
