using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>Determines when a voter was last alive, in a protocol with an in-sync set (InSyncSet.cs).</summary>
/// <remarks>
/// A heartbeat alone does not show that: it may have been in transit for seconds, and its sender may be dead. So each
/// replica numbers its heartbeats, and echoes the last number that it received from the recipient. A replica that gets
/// one of its numbers back knows that the peer was alive after that heartbeat was sent.
/// </remarks>
/// <param name="random">Selects the first number, so that echoes from before a restart do not count.</param>
internal sealed class HeartbeatEchoes(
    IEpochHost host, IEpochState state, EpochOptions options, VoterLiveness liveness, Random random)
{
    private readonly SentTimes _sent = new(random.NextInt64(1L << 48));
    private readonly SortedDictionary<ReplicaId, (long LastRound, MinimumRoundTrip RoundTrip)> _peers = [];

    /// <summary>Call this before a heartbeat is sent to all members.</summary>
    public void BeginRound() => _sent.Add(host.Now);

    public HeartbeatEcho EchoTo(ReplicaId peer) =>
        new(state.Self, state.Number, _sent.Last, _peers.TryGetValue(peer, out var known) ? known.LastRound : 0);

    public void OnEcho(HeartbeatEcho echo)
    {
        if (!options.HasInSyncSet || echo.From == state.Self)
        {
            return;
        }

        var roundTrip = _peers.TryGetValue(echo.From, out var known) ? known.RoundTrip : new MinimumRoundTrip();
        if (_sent.TryFind(echo.Heard, out var sent))
        {
            var aliveAt = sent + roundTrip.Add(sent, host.Now - sent, 2 * options.LeavesOutAfter);

            // A peer that stays in an older epoch counts as silent. It may have lost its disk, or receive nothing.
            if (echo.Number >= state.Current.Number)
            {
                liveness.NoteAlive(echo.From, aliveAt);
            }
        }

        _peers[echo.From] = (echo.Round, roundTrip);
    }

    /// <summary>
    /// The shortest round trip in the current and the previous window. Older samples expire, because a link may become
    /// slower permanently, and a peer that answers over it is alive.
    /// </summary>
    private sealed class MinimumRoundTrip
    {
        private TimeSpan _previous = TimeSpan.MaxValue;
        private TimeSpan _current = TimeSpan.MaxValue;
        private TimeSpan _windowStart;

        public TimeSpan Add(TimeSpan sent, TimeSpan roundTrip, TimeSpan window)
        {
            if (sent - _windowStart >= window)
            {
                (_previous, _current, _windowStart) = (_current, roundTrip, sent);
            }

            _current = roundTrip < _current ? roundTrip : _current;
            return _current < _previous ? _current : _previous;
        }
    }
}
