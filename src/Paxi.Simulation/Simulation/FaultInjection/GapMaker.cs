using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Leaves gaps in the log for the next leader to find (<see cref="GapsEvent"/>). It drops some of each leader's accept
/// messages, and then crashes that leader or cuts it off.
/// </summary>
internal sealed class GapMaker
{
    /// <summary>
    /// The mean time for which a new leader is undisturbed, so that it decides slots and gets new requests.
    /// </summary>
    private static readonly TimeSpan s_meanUndisturbedTime = TimeSpan.FromMilliseconds(20);

    private readonly GapsEvent _fault;
    private readonly SimulatedCluster _cluster;
    private readonly FaultInjector _injector;
    private readonly SeededRandom _random;
    private ReplicaId? _leader;
    private TimeSpan _undisturbedUntil;
    private bool _isDroppingAccepts;
    private ImmutableArray<SimulatedLink> _droppingLinks = [];

    /// <param name="leader">The first leader to target.</param>
    public GapMaker(GapsEvent fault, SimulatedCluster cluster, FaultInjector injector, ReplicaId leader)
    {
        (_fault, _cluster, _injector) = (fault, cluster, injector);
        _random = cluster.World.Random.Fork($"gaps at {cluster.World.NowTicks}");
        TargetLeader(leader);
        cluster.Stepped += OnProtocolStep;
        injector.After(fault.For, End);
    }

    private SimulatedWorld World => _cluster.World;

    /// <summary>Whether there are several logs, so that a new leader need not have deposed this one.</summary>
    private bool HasSeveralLogs => _leader is not null && _cluster.LedLogs.Count > 1;

    private void TargetLeader(ReplicaId leader)
    {
        SetDropping(false);
        (_leader, _isDroppingAccepts, _undisturbedUntil) =
            (leader, false, World.Now + (s_meanUndisturbedTime * -Math.Log(1.0 - _random.NextDouble())));
    }

    private void OnProtocolStep(Moment moment, ReplicaId replica)
    {
        if (_injector.IsHealed)
        {
            _cluster.Stepped -= OnProtocolStep;
        }
        else if (moment == Moment.Lead && replica != _leader && !(_isDroppingAccepts && HasSeveralLogs))
        {
            TargetLeader(replica);
        }
        else if (moment == Moment.Vote && replica == _leader && World.Now >= _undisturbedUntil)
        {
            if (!_isDroppingAccepts)
            {
                _isDroppingAccepts = true;
                _injector.After(_fault.Flicker, () => Depose(replica));
            }

            SetDropping(_random.NextDouble() < _fault.Loss);
        }
    }

    /// <summary>Starts or stops dropping the leader's messages to all but the spared replicas.</summary>
    private void SetDropping(bool drops)
    {
        if (drops == _droppingLinks.IsEmpty)
        {
            foreach (var link in _droppingLinks)
            {
                _injector.Lose(link, 1, begins: false);
            }

            var receivers = _cluster.Started.Where(other => other != _leader && !_fault.Spared.Contains(other));
            _droppingLinks = drops
                ? [.. receivers.Select(other => _cluster.Network.Link(_leader!.Value, other))]
                : [];
            foreach (var link in _droppingLinks)
            {
                _injector.Lose(link, 1, begins: true);
            }
        }
    }

    private void Depose(ReplicaId leader)
    {
        if (leader != _leader)
        {
            return;
        }

        SetDropping(false);
        _leader = null;
        if (_fault.Crashes)
        {
            _injector.Crash(leader, _fault.Away, tearsLastWrite: false);
        }
        else
        {
            _injector.CutLinks(
                _fault.Away, [leader], [.. _cluster.Started.Where(other => other != leader)], CutDirection.Both);
        }
    }

    private void End()
    {
        _cluster.Stepped -= OnProtocolStep;
        SetDropping(false);
        _leader = null;
    }
}
