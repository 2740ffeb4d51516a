using Paxi.Actors.Stamps;

namespace Paxi.Actors.Links;

// How a replica recognizes a peer that is older than the previous release, the oldest supported one. A stamp is the
// header that some envelopes have (EnvelopeStamp.cs).
//
//   The peer                                                     Its messages
//   has not yet sent a stamp that names its sender               are dropped
//   keeps sending envelopes, but no such stamp                   are refused
//   has no supported release in its last stamp                   are refused
//   has a supported release in its last stamp                    pass
//
// The first rule delays no supported peer, because it stamps every envelope to a replica that has just started.

/// <summary>What a replica knows about the release of one peer. Only the links call it.</summary>
internal sealed class PeerRelease
{
    /// <summary>The <see cref="EnvelopeStamp.Release"/> of the previous release.</summary>
    public const int Oldest = 9;

    /// <summary>The commit of the previous release, for messages.</summary>
    public const string OldestName = "1f541300";

    /// <summary>A supported peer may send many unstamped envelopes before it notices a restart.</summary>
    public static readonly TimeSpan StampTimeout = TimeSpan.FromSeconds(5);

    /// <summary>One envelope after the timeout proves nothing, because this process may have been suspended.</summary>
    public const int MinLateEnvelopes = 8;

    private State _state = State.AwaitsStamp;
    private TimeSpan? _stampDeadline;
    private int _lateEnvelopes;

    private enum State
    {
        AwaitsStamp,
        Supported,
        Unsupported,
    }

    /// <summary>Whether the peer's messages may be delivered.</summary>
    public bool IsAccepted => _state == State.Supported;

    public bool IsRefused => _state == State.Unsupported;

    /// <summary>Records an envelope that names no sender.</summary>
    /// <returns>True if the peer is refused from now on.</returns>
    public bool OnUnnamedEnvelope(TimeSpan now)
    {
        _stampDeadline ??= now + StampTimeout;
        if (_state != State.AwaitsStamp || now < _stampDeadline)
        {
            return false;
        }

        _lateEnvelopes++;
        if (_lateEnvelopes < MinLateEnvelopes)
        {
            return false;
        }

        _state = State.Unsupported;
        return true;
    }

    /// <summary>Records a stamp that names its sender.</summary>
    /// <param name="cluster">The cluster ID of this replica; 0 if it has none.</param>
    /// <returns>True if the peer is refused from now on.</returns>
    public bool OnStamp(EnvelopeStamp stamp, ulong cluster)
    {
        // A replica of another cluster may have the same ID as the peer.
        if (stamp.Cluster != 0 && cluster != 0 && stamp.Cluster != cluster)
        {
            return false;
        }

        var wasRefused = IsRefused;
        _state = stamp.Release >= Oldest ? State.Supported : State.Unsupported;
        return IsRefused && !wasRefused;
    }
}
