using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Divergence;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// The state of the local replica, which all parts of the links share. Only the links change it.
/// <see cref="LinksActor.StartRoles"/> describes the properties that come from that message.
/// </summary>
internal sealed class LocalReplica(
    ReplicaId self, AgreedSettings settings, ImmutableArray<ReplicaId> members, WireRegistry registry,
    ITimeProvider clock)
{
    private LinksActor.StartRoles _start = new(Number: 0, Epoch: 0, LevelFingerprint.Any, members);

    public ReplicaId Self => self;

    public WireRegistry Registry => registry;

    public TimeSpan Now => clock.MonotonicClock;

    /// <summary>Why the replica serves no clients although it votes; otherwise null.</summary>
    public string? Objection => Guard?.Objection ?? Roles?.MachineMonitor?.Objection;

    public ulong StartNumber => _start.Number;

    public long Epoch => _start.Epoch;

    public uint Fingerprint => _start.Fingerprint;

    public ImmutableArray<ReplicaId> Members => _start.Members;

    public ImmutableArray<ReplicaId> Voters => _start.Voters;

    public long VotersEpoch => _start.VotersEpoch;

    public DivergenceGuard? Guard => _start.Guard;

    public PeerContacts? Contacts => _start.Contacts;

    public bool AwaitsLift => _start.AwaitsLift;

    public Epoch? Stored => _start.Stored;

    public DeploymentIdentity? Identity => Stored?.Identity;

    public AgreedSettings Settings { get; private set; } = settings;

    /// <summary>The cluster ID, or 0 if the replica has none yet.</summary>
    public ulong Cluster { get; private set; }

    /// <summary>The actor that decides membership changes. It keeps running while the roles restart.</summary>
    public IActorRef Epochs { get; set; } = ActorRefs.Nobody;

    /// <summary>The context of the running roles, or null if none run.</summary>
    public ReplicaContext? Roles { get; private set; }

    /// <summary>Whether the roles have stopped only to start again in the next epoch.</summary>
    public bool IsPaused { get; private set; }

    public bool HasRoles => Roles is not null || IsPaused;

    public LinkSaturation Saturation { get; private set; } = new();

    public void Start(LinksActor.StartRoles start, ulong cluster) =>
        (_start, Settings, Cluster) = (start, start.Settings ?? Settings, cluster);

    /// <summary>Takes the voters of an epoch, unless it is of another cluster or not newer.</summary>
    public bool TryFollow(Epoch epoch)
    {
        if (epoch.Number <= _start.VotersEpoch || epoch.Identity?.Id != Identity?.Id)
        {
            return false;
        }

        _start = _start with { Voters = epoch.Members, VotersEpoch = epoch.Number };
        return true;
    }

    public void Attach(ReplicaContext roles) =>
        (Roles, Saturation, IsPaused) = (roles, roles.Saturation, false);

    public void Detach(bool isPause) => (Roles, IsPaused) = (null, isPause);
}
