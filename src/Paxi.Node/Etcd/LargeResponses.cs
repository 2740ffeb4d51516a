using System.Threading.Channels;
using Grpc.Core;

namespace Paxi.Node.Etcd;

// A range without a limit fails with ResourceExhausted if it exceeds a quarter of the replica's memory (at least 64
// MiB, at most 2,000 MiB). With a limit, it may end at 64 MiB with more = true.

/// <summary>
/// Bounds the memory of responses that are assembled from pages. A response reserves <see cref="MaxBytes"/> while its
/// size is unknown, so that growing responses cannot deadlock. It then keeps only its size until it is sent.
/// </summary>
/// <param name="totalBytes">The budget for all responses. It is raised if needed, so that two fit.</param>
internal sealed class LargeResponses(int totalBytes = LargeResponses.FullBytes)
{
    /// <summary>The budget of a node with a large heap. Smaller heaps get a fraction of it.</summary>
    public const int FullBytes = 256 << 20;

    /// <summary>The usual limit of a response's keys and values. Only one response at a time may exceed it.</summary>
    public const long MaxBytes = 64 << 20;

    /// <summary>A protobuf message has less than 2 GiB. This leaves room for the framing of the entries.</summary>
    private const long MaxMessageBytes = 2000L << 20;

    private const int UnitBytes = 1 << 20;
    private const int InitialUnits = (int)(MaxBytes / UnitBytes);

    /// <summary>The units for the first and the current page, which a call holds besides its response.</summary>
    private const int UnitsOfPages = 6;

    /// <summary>A client must take a response at this rate, after the first 30 seconds.</summary>
    private const double MinBytesPerSecond = 16 << 20;

    /// <summary>After this time the call is reset, so that a client that does not read cannot block others.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(30);

    // These bounded channels are semaphores: a write acquires a permit, and a read releases one.
    private readonly Channel<bool> _units =
        Channel.CreateBounded<bool>(Math.Max(totalBytes / UnitBytes, 2 * InitialUnits));

    private readonly Channel<bool> _reserveLock = Channel.CreateBounded<bool>(1);
    private readonly Channel<bool> _oversizeLock = Channel.CreateBounded<bool>(1);

    /// <summary>The size of the largest response. It is held twice: as entries and in its encoded form.</summary>
    /// <param name="memoryBytes">The heap that the replica may use.</param>
    public static long LimitFor(long memoryBytes) => Math.Clamp(memoryBytes / 4, MaxBytes, MaxMessageBytes);

    /// <summary>Aborts a call whose client does not read. Clients resume their watches afterwards.</summary>
    public static void Reset(ServerCallContext call) => EtcdCall.Of(call).Abort();

    /// <summary>Waits until <see cref="MaxBytes"/> are free, and reserves them for the response of this call.</summary>
    /// <returns>The reservation. Dispose of it once, before the call ends.</returns>
    public async Task<Reservation> EnterAsync(ServerCallContext call, CancellationToken cancellation)
    {
        // One call at a time collects units, or several could each hold a part and wait for the rest.
        await _reserveLock.Writer.WriteAsync(true, cancellation);
        var taken = 0;
        try
        {
            for (; taken < InitialUnits; taken++)
            {
                await _units.Writer.WriteAsync(true, cancellation);
            }

            return new Reservation(_units.Reader, _oversizeLock, call);
        }
        catch (OperationCanceledException)
        {
            Release(_units.Reader, taken);
            throw;
        }
        finally
        {
            _reserveLock.Reader.TryRead(out _);
        }
    }

    private static void Release(ChannelReader<bool> units, int count)
    {
        for (var released = 0; released < count; released++)
        {
            units.TryRead(out _);
        }
    }

    public sealed class Reservation : IDisposable
    {
        private readonly Lock _gate = new();
        private readonly ChannelReader<bool> _units;
        private readonly Channel<bool> _oversizeLock;
        private readonly CancellationTokenSource _timeout = new(ResponseTimeout);
        private readonly CancellationTokenRegistration _reset;
        private int _heldUnits = InitialUnits;
        private bool _holdsOversizeLock;
        private bool _isDisposed;

        public Reservation(ChannelReader<bool> units, Channel<bool> oversizeLock, ServerCallContext call) =>
            (_units, _oversizeLock, _reset) = (units, oversizeLock, _timeout.Token.Register(() => Reset(call)));

        /// <summary>The response has grown to this size. Above <see cref="MaxBytes"/> it waits for its turn.</summary>
        /// <exception cref="OperationCanceledException">The call has ended.</exception>
        public async ValueTask GrowAsync(long bytes, CancellationToken cancellation)
        {
            if (bytes > MaxBytes && !_holdsOversizeLock)
            {
                ResetAfter(Timeout.InfiniteTimeSpan);
                await _oversizeLock.Writer.WriteAsync(true, cancellation);
                lock (_gate)
                {
                    _holdsOversizeLock = true;
                    if (_isDisposed)
                    {
                        _oversizeLock.Reader.TryRead(out _);
                    }
                }
            }

            ResetAfter(ResponseTimeout + TimeSpan.FromSeconds(bytes / MinBytesPerSecond));
        }

        /// <summary>The response is complete at this size, so other calls can use the rest of its memory.</summary>
        public void ShrinkTo(long bytes)
        {
            lock (_gate)
            {
                ReleaseAllBut((int)Math.Min(_heldUnits, (bytes / UnitBytes) + UnitsOfPages));
            }
        }

        /// <summary>Restarts the timeout after the client has received one response of a stream.</summary>
        public void Renew() => ResetAfter(ResponseTimeout);

        public void Dispose()
        {
            _reset.Dispose();
            lock (_gate)
            {
                _isDisposed = true;
                _timeout.Dispose();
                ReleaseAllBut(0);
                if (_holdsOversizeLock)
                {
                    _oversizeLock.Reader.TryRead(out _);
                }
            }
        }

        private void ReleaseAllBut(int units)
        {
            Release(_units, _heldUnits - units);
            _heldUnits = units;
        }

        /// <summary>A call that was aborted disposes of its reservation while its method may still run.</summary>
        private void ResetAfter(TimeSpan time)
        {
            lock (_gate)
            {
                if (_isDisposed)
                {
                    throw new OperationCanceledException();
                }

                _timeout.CancelAfter(time);
            }
        }
    }
}
