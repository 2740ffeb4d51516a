using System.Numerics;
using Akka.Actor;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// What has come for the roles of an actor system and waits in their mailboxes, by the messages' own estimates. While it is too much nothing more is read from the sockets: a replica that is slower than its peers then has the
/// rest in their kernels and links, which are bounded, and not in its own memory.
/// </summary>
internal sealed class RoleBacklog : IExtension
{
    /// <summary>In longs; twice what most processors have, because they fetch lines in pairs.</summary>
    private const int Line = 16;

    /// <summary>
    /// A cache line each, so that cores which add at the same time do not take it from each other. A power of two, and no more
    /// than needed: each read from a socket looks at all.
    /// </summary>
    private static readonly int Stripes = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Min(Environment.ProcessorCount, 16));

    /// <summary>Only their sum means anything: what one core adds another one takes away.</summary>
    private readonly long[] _stripes = new long[(Stripes + 1) * Line];
    private long _pauses;

    /// <summary>Past it sockets wait.</summary>
    public long MostBytes { get; set; } = 64 << 20;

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

    /// <summary>How often a connection found too much.</summary>
    public long Pauses => Interlocked.Read(ref _pauses);

    public static RoleBacklog Of(ActorSystem system) => system.WithExtension<RoleBacklog, Provider>();

    public void Add(int bytes)
    {
        if (bytes != 0)
        {
            Interlocked.Add(ref _stripes[((Thread.GetCurrentProcessorId() & (Stripes - 1)) + 1) * Line], bytes);
        }
    }

    /// <summary>Whether a connection is to look again later.</summary>
    public bool IsTooMuch()
    {
        if (Bytes <= MostBytes)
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
