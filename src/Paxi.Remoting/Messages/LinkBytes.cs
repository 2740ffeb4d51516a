using Paxi.Actors.Remoting;

namespace Paxi.Actors.Links;

/// <summary>
/// The bytes of one link: how many left, serialized, and how many are on their way out of this process. Akka.Remote
/// keeps whatever a peer that is slow, silent or away does not take, without bound, so the links give it no more than
/// this count allows.
/// </summary>
/// <remarks>
/// Envelopes leave in the order in which they were handed over. So one that is through, whether it was serialized or
/// discarded, stands for all before it, and nothing that Akka loses on the way stays in the count for good.
/// Thread-safe; one thread at a time hands over.
/// </remarks>
internal sealed class LinkBytes : ByteCount
{
    /// <summary>
    /// Whose envelope this thread has serialized last. Akka gives its bytes to the connection next, on the same thread,
    /// without a word of whose they are.
    /// </summary>
    [ThreadStatic]
    private static LinkBytes? t_serialized;

    private long _handed;
    private long _through;
    private volatile UnsentBytes? _unsent;

    /// <summary>
    /// Held by Akka.Remote, by the messages' own estimates, or waiting for the socket. What the kernel has taken is not
    /// in it.
    /// </summary>
    public long Queued
    {
        get
        {
            var through = Interlocked.Read(ref _through);
            return Interlocked.Read(ref _handed) - through + (_unsent?.Value ?? 0);
        }
    }

    /// <summary>The link whose envelope this thread has just serialized sends over this connection.</summary>
    public static void Attach(UnsentBytes unsent)
    {
        if (t_serialized is { } link)
        {
            t_serialized = null;
            link._unsent = unsent;
        }
    }

    /// <summary>So many more are Akka's.</summary>
    /// <returns>What <see cref="Pass"/> is told when they are through; above 0.</returns>
    public long Hand(int bytes) => Interlocked.Add(ref _handed, Math.Max(1, bytes));

    /// <summary>What was handed over up to here is with Akka no longer.</summary>
    /// <returns>False when that was known.</returns>
    public bool Pass(long mark)
    {
        var through = Interlocked.Read(ref _through);
        while (through < mark)
        {
            var seen = Interlocked.CompareExchange(ref _through, mark, through);
            if (seen == through)
            {
                return true;
            }

            through = seen;
        }

        return false;
    }

    /// <summary>The peer is elsewhere: what is under way to its old place no longer counts.</summary>
    public void StartAnew()
    {
        Pass(Interlocked.Read(ref _handed));
        _unsent = null;
    }

    /// <summary>An envelope became so many bytes, and goes to the connection now.</summary>
    /// <param name="mark">Of <see cref="Hand"/>; 0 for one that was never Akka's.</param>
    public void Serialized(long mark, int bytes)
    {
        t_serialized = this;
        if (mark == 0 || Pass(mark))
        {
            // Not again when the connection had no room and Akka comes back with the same envelope.
            Add(bytes);
        }
    }
}
