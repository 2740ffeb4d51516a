using System.Runtime.InteropServices;
using Paxi.Actors;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Recognizes the commands that a client has resent to another replica. Requests carry no such mark, so this remembers
/// the highest sequence number of each session, and the replica through which it came. An error affects only where
/// objects move, and never what is decided.
/// </summary>
internal sealed class SessionProgress
{
    private const int MaxSessions = 65_536;

    private readonly Dictionary<ulong, (long Sequence, ReplicaId Asked)> _highest = [];

    /// <summary>Records a command, and returns whether it is a resend.</summary>
    /// <param name="asked">The replica to which the client sent it.</param>
    public bool Record(ulong session, long sequence, ReplicaId asked)
    {
        if (_highest.Count >= MaxSessions)
        {
            _highest.Clear();
        }

        ref var highest = ref CollectionsMarshal.GetValueRefOrAddDefault(_highest, session, out _);
        if (sequence > highest.Sequence)
        {
            highest = (sequence, asked);
        }

        // A replica forwards a block as one request for each object, so its own numbers may arrive in any order.
        return highest.Asked != asked;
    }
}
