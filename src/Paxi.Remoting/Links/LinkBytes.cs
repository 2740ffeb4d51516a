namespace Paxi.Actors.Links;

/// <summary>
/// Counts the bytes of one link: those that were serialized, and those still queued in this process. Akka.Remote
/// buffers without limit for a slow or unreachable peer, so the links use this count for backpressure.
/// </summary>
/// <remarks>
/// Envelopes leave in the order in which they were handed to Akka. When one is serialized or discarded, all earlier
/// ones are gone too, so an envelope that Akka loses does not stay in the count forever. Thread-safe, but only one
/// thread at a time may hand over envelopes.
/// </remarks>
internal sealed class LinkBytes : ByteCount
{
    /// <summary>
    /// The link whose envelope this thread serialized last. Akka passes the bytes to the connection next, on the same
    /// thread, without saying which link they belong to.
    /// </summary>
    [ThreadStatic]
    private static LinkBytes? t_serialized;

    private long _handed;
    private long _through;
    private volatile UnsentBytes? _unsent;

    /// <summary>
    /// The bytes that Akka.Remote holds (estimated) or that wait for the socket. The operating system's buffers are not
    /// included.
    /// </summary>
    public long Queued
    {
        get
        {
            var through = Interlocked.Read(ref _through);
            return Interlocked.Read(ref _handed) - through + (_unsent?.Value ?? 0);
        }
    }

    /// <summary>The bytes that were handed to Akka, in total.</summary>
    public long Handed => Interlocked.Read(ref _handed);

    /// <summary>The bytes that have left this process or were discarded, in total.</summary>
    public long Drained => Interlocked.Read(ref _through) - (_unsent?.Value ?? 0);

    /// <summary>Associates a connection with the link whose envelope this thread has just serialized.</summary>
    /// <returns>Whether the connection is new to a link.</returns>
    public static bool Attach(UnsentBytes unsent)
    {
        if (t_serialized is not { } link)
        {
            return false;
        }

        t_serialized = null;
        var isNew = link._unsent != unsent;
        link._unsent = unsent;
        return isNew;
    }

    /// <summary>Records that this many more bytes were handed to Akka.</summary>
    /// <returns>A positive mark, to give to <see cref="Pass"/> when Akka no longer holds them.</returns>
    public long Hand(int bytes) => Interlocked.Add(ref _handed, Math.Max(1, bytes));

    /// <summary>Records that Akka no longer holds anything up to the mark.</summary>
    /// <returns>False if this was already known.</returns>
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

    /// <summary>Forgets the queued bytes, because the peer has a new address.</summary>
    public void Reset()
    {
        Pass(Interlocked.Read(ref _handed));
        _unsent = null;
    }

    /// <summary>Records that an envelope was serialized and goes to the connection now.</summary>
    /// <param name="mark">The mark from <see cref="Hand"/>, or 0 if the envelope was never handed to Akka.</param>
    public void Serialized(long mark, int bytes)
    {
        t_serialized = this;
        if (mark == 0 || Pass(mark))
        {
            // An envelope counts once, even if Akka serializes it again because the connection was full.
            Add(bytes);
        }
    }
}
