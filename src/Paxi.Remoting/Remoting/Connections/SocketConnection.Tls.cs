using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using Akka.Remote.Transport;

namespace Paxi.Actors.Remoting;

/// Reads and writes through TLS. As without TLS, work continues on the thread that completes the socket operation.
internal sealed partial class SocketConnection
{
    /// <summary>Null until this side has begun a TLS connection with its first frame.</summary>
    private volatile TaskCompletionSource? _firstBytes;

    private static bool IsEnd(Exception fault) =>
        fault is IOException or InvalidOperationException or AuthenticationException or CryptographicException
            or NotSupportedException;

    private static DisassociateInfo Reason(Exception fault) =>
        fault.InnerException is SocketException cause ? Reason(cause.SocketErrorCode) : DisassociateInfo.Unknown;

    private async Task ReceiveAsync(SslStream tls)
    {
        try
        {
            for (var run = 0; ;)
            {
                while (NextPause() is { } pause && !IsClosed)
                {
                    await Task.Delay(pause).ConfigureAwait(false);
                }

                var reading = tls.ReadAsync(ReceiveBuffer());
                run = reading.IsCompleted ? run + 1 : 0;
                var bytes = await reading.ConfigureAwait(false);
                if (bytes == 0)
                {
                    Close(DisassociateInfo.Unknown);
                }

                if (bytes == 0 || !ProcessRead(bytes))
                {
                    return;
                }

                if (run == MaxSynchronousReads)
                {
                    run = 0;
                    await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                }
            }
        }
        catch (Exception fault) when (IsEnd(fault))
        {
            Close(Reason(fault));
        }
    }

    /// <inheritdoc cref="Send"/>
    private async Task SendAsync(SslStream tls)
    {
        if (Answered is not null && _firstBytes is null)
        {
            _firstBytes = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _ = TlsWakeUp.RunAsync(_firstBytes.Task, () => WriteUnchecked(AkkaInstruction.Heartbeat));
        }

        try
        {
            while (TakeWaiting())
            {
                await tls.WriteAsync(_inFlight.Written).ConfigureAwait(false);
            }
        }
        catch (Exception fault) when (IsEnd(fault))
        {
            CloseAfterReading(Reason(fault));
        }
    }
}
