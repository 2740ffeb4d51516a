using Paxi.Actors.Stamps;

namespace Paxi.Actors.Links;

// How a replica recognizes a peer that is older than the previous release (da70e9b6), the oldest supported one. A stamp
// is the header that some envelopes have (EnvelopeStamp.cs).
//
//   The peer                                                     Its messages
//   has not yet sent a stamp that names its sender               are dropped
//   keeps sending envelopes, but no such stamp                   are refused
//   has its release in the stamp                                 pass
//   has a stamp without a release, as da70e9b6 does              pass, and it is asked for its ClusterInfo
//     and its answer has the list of ID claims                   pass
//     and its answer lacks that list                             are refused
//
// The first rule delays no supported peer, because it stamps every envelope to a replica that has just started.
//
// The messages of an older peer can pass until its answer arrives, and that is safe. Every release that names the
// sender of a stamp also keeps to epochs, cluster IDs and the checks of stamps, and has the same rules for voting. It
// may only ignore a request, which looks like a lost message. A feature level needs the agreement of the voters, which
// such a peer gives only if it has that level.

/// <summary>What a replica knows about the release of one peer. Only the links call it.</summary>
internal sealed class PeerRelease
{
    /// <summary>The least time between two requests for the ClusterInfo of a peer that does not answer.</summary>
    public static readonly TimeSpan QuestionInterval = TimeSpan.FromSeconds(1);

    /// <summary>A supported peer may send many unstamped envelopes before it notices a restart.</summary>
    public static readonly TimeSpan StampTimeout = TimeSpan.FromSeconds(5);

    /// <summary>One envelope after the timeout proves nothing, because this process may have been suspended.</summary>
    public const int MinLateEnvelopes = 8;

    private State _state = State.AwaitsStamp;
    private TimeSpan? _stampDeadline;
    private int _lateEnvelopes;
    private TimeSpan _nextQuestion = TimeSpan.MinValue;

    private enum State
    {
        AwaitsStamp,
        AwaitsAnswer,
        Supported,
        Unsupported,
    }

    /// <summary>
    /// The nonce of the peer's run (one start of it). A peer changes its release only by starting another run.
    /// </summary>
    public ulong? Run { get; private set; }

    /// <summary>Whether the peer's messages may be delivered.</summary>
    public bool IsAccepted => _state is State.AwaitsAnswer or State.Supported;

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
    /// <returns>True if the peer must be asked now.</returns>
    public bool OnStamp(EnvelopeStamp stamp, TimeSpan now)
    {
        var run = stamp.Lineage.Position.Nonce;
        if (run != Run)
        {
            Run = run;
            _state = stamp.Release is null ? State.AwaitsAnswer : State.Supported;
        }

        if (_state != State.AwaitsAnswer || now < _nextQuestion)
        {
            return false;
        }

        _nextQuestion = now + QuestionInterval;
        return true;
    }

    /// <param name="run">The <see cref="Run"/> at the time of the question.</param>
    /// <returns>True if the peer is refused from now on.</returns>
    public bool OnAnswer(ulong run, bool isSupported)
    {
        if (run != Run || _state != State.AwaitsAnswer)
        {
            return false;
        }

        _state = isSupported ? State.Supported : State.Unsupported;
        return IsRefused;
    }
}
