using System.Collections.Concurrent;
using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// What a replica knows of the user's state machine, here and on its peers. The gateway, the roles that execute and
/// <see cref="MachineActor"/> share it; it lasts through epochs, and begins anew when the roles start from the journal.
/// </summary>
/// <param name="judge">An instance that executes nothing, and is asked about commands.</param>
/// <param name="compareInterval">Zero: no hashes are made.</param>
/// <param name="start">Tells this start of the replica from others.</param>
/// <param name="clock">The monotonic one of the replica.</param>
internal sealed class MachineWatch(IStateMachine judge, TimeSpan compareInterval, ulong start, Func<TimeSpan> clock)
{
    /// <summary>Two of the longest intervals between beats.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<ReplicaId, (int Version, bool Reports, TimeSpan At)> _peers = new();
    private readonly ConcurrentDictionary<MachineGuard, string> _full = new();
    private readonly TimeSpan _since = clock();
    private readonly Lock _raising = new();
    private int _withdrawals;

    public int Version { get; } = Math.Max(1, (judge as IVersionedStateMachine)?.Version ?? 1);

    /// <summary>The highest version of which a command is known to have been in the log anywhere. All voters had it then.</summary>
    public int InUse { get; private set; } = 1;

    public TimeSpan CompareInterval => compareInterval;

    /// <summary>With versions all replicas refuse the same, so none asks and none answers.</summary>
    public bool ComparesRefusals => judge is not IVersionedStateMachine;

    /// <summary>As in <see cref="MachineBeat"/>.</summary>
    public ulong Start => ComparesRefusals
        ? ((ulong)MachineBeat.ReportsMark << 32) | unchecked((uint)start + (uint)Volatile.Read(ref _withdrawals))
        : start;

    /// <summary>By the name of the log, of those whose refusals are compared.</summary>
    public ConcurrentDictionary<string, Repairs> Repairs { get; } = new(StringComparer.Ordinal);

    public TimeSpan Now => clock();

    public TimeSpan Age => Now - _since;

    public HashBook Hashes { get; } = new();

    /// <summary>The <see cref="MachineActor"/> of the present epoch.</summary>
    public IActorRef Role { get; set; } = ActorRefs.Nobody;

    /// <summary>The state machine as the roles get it.</summary>
    public IStateMachine Wrap(IStateMachine machine) =>
        judge is IVersionedStateMachine ? VersionedMachine.Around(machine, this) : machine;

    /// <param name="command">Without a stamp.</param>
    /// <param name="fault">What the state machine says of bytes that are no command for it.</param>
    public int VersionOf(ReadOnlySpan<byte> command, out string? fault)
    {
        fault = null;
        try
        {
            return (judge as IVersionedStateMachine)?.VersionOf(command) ?? 1;
        }
        catch (InvalidCommandException unknown)
        {
            fault = unknown.Message;
            return int.MaxValue;
        }
    }

    /// <summary>As that replica said last; null when it has not.</summary>
    public int? VersionOf(ReplicaId peer) => _peers.TryGetValue(peer, out var heard) ? heard.Version : null;

    public void Hear(MachineBeat beat) => _peers[beat.From] = (beat.Version, beat.Reports, Now);

    /// <summary>
    /// Whether that replica never tells what it refused: its beats say so; or it sends none, in a deployment without an id,
    /// where it may be of 0.1.0.
    /// </summary>
    public bool IsMute(ReplicaId peer, Epoch epoch)
    {
        var (_, reports, at) = _peers.GetValueOrDefault(peer, (0, true, _since));
        return !reports || (epoch.Identity is null && Now - at > Silence);
    }

    /// <summary>The hashes of that log were of a state that is given up; peers forget the differences that they found.</summary>
    public void WithdrawHashes(string log)
    {
        Hashes.Forget(log);
        Interlocked.Increment(ref _withdrawals);
    }

    /// <exception cref="OutdatedMachineException">This replica has an earlier version.</exception>
    public void Require(string found, int version)
    {
        if (version > Version)
        {
            throw new OutdatedMachineException(found, version, Version);
        }
    }

    /// <inheritdoc cref="Require"/>
    public void Use(string found, int version)
    {
        Require(found, version);
        lock (_raising)
        {
            InUse = Math.Max(InUse, version);
        }
    }

    /// <summary>Of a state without one order of all commands.</summary>
    /// <param name="line">Why it takes nothing that grows it; null when it does.</param>
    public void NoteFull(MachineGuard state, string? line)
    {
        if (line is null)
        {
            _full.TryRemove(state, out _);
        }
        else
        {
            _full[state] = line;
        }
    }

    /// <summary>The roles of another epoch start. A state that they keep says again that it is full, at its next write.</summary>
    public void ForgetFull() => _full.Clear();

    /// <summary>Null when there is room for the command.</summary>
    public string? WhyNoRoom(ReadOnlySpan<byte> command) =>
        !_full.IsEmpty && !judge.IsReadOnly(command) && judge is IPartedStateMachine parted && parted.MayGrow(command)
            ? _full.Select(static state => state.Value).Min(StringComparer.Ordinal)
            : null;
}
