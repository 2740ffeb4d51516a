using System.Numerics;
using Akka.Actor;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// The estimated bytes in the mailboxes of an actor system's roles. While it exceeds the limit, the sockets are not
/// read. This backpressure keeps the backlog of a slow replica in its peers' bounded buffers instead of its own memory.
/// </summary>
internal sealed class RoleBacklog : IExtension
{
    /// <summary>The stripe distance in longs. It is two cache lines, because processors fetch lines in pairs.</summary>
    private const int Line = 16;

    /// <summary>
    /// The counter is striped to avoid contention between cores. The number is a power of two and as small as possible,
    /// because each socket read sums all stripes.
    /// </summary>
    private static readonly int Stripes = (int)BitOperations.RoundUpToPowerOf2(
        (uint)Math.Min(Environment.ProcessorCount, 16));

    /// <summary>Only the sum is meaningful, because one core may subtract what another has added.</summary>
    private readonly long[] _stripes = new long[(Stripes + 1) * Line];
    private long _pauses;

    /// <summary>Above this size, the sockets are not read.</summary>
    public long MaxBytes { get; set; } = 64 << 20;

    public long Bytes
    {
        get
        {
            var bytes = 0L;
            for (var stripe = 1; stripe <= Stripes; stripe++)
            {
                bytes += Volatile.Read(ref _stripes[stripe * Line]);
            }

            return bytes;
        }
    }

    /// <summary>How often a connection paused because of the backlog.</summary>
    public long Pauses => Interlocked.Read(ref _pauses);

    public static RoleBacklog Of(ActorSystem system) => system.WithExtension<RoleBacklog, Provider>();

    public void Add(int bytes)
    {
        if (bytes != 0)
        {
            Interlocked.Add(ref _stripes[((Thread.GetCurrentProcessorId() & (Stripes - 1)) + 1) * Line], bytes);
        }
    }

    /// <summary>Whether a connection should pause and check again later.</summary>
    public bool IsTooMuch()
    {
        if (Bytes <= MaxBytes)
        {
            return false;
        }

        Interlocked.Increment(ref _pauses);
        return true;
    }

    private sealed class Provider : ExtensionIdProvider<RoleBacklog>
    {
        public override RoleBacklog CreateExtension(ExtendedActorSystem system) => new();
    }
}
