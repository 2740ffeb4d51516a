using System.Buffers;
using System.Security.Cryptography;
using Akka.Configuration;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Administration;

/// <summary>
/// Builds an <see cref="InitialState"/> in the process of the command. It executes a client's commands on an empty
/// store, as a new cluster with revisions would, so the rules of an import exist only once.
/// </summary>
internal sealed class InitialStore
{
    private readonly StateLayout _layout;
    private readonly CreationFloors _floors;
    private readonly long _revisionFloor;
    private readonly IStateMachine _machine;
    private readonly KeyValueStore _store;
    private readonly Lock _lock = new();
    private readonly WireWriter _command = new();
    private readonly ArrayBufferWriter<byte> _result = new();

    /// <param name="machine">An empty key-value store, as the replicas create it.</param>
    /// <param name="settings">The section <c>paxi</c> of the replicas.</param>
    /// <param name="floors">The floors of the first epoch; none with a total order.</param>
    /// <param name="historyBytes">The size of the history with a total order; null for the default.</param>
    public InitialStore(
        StateLayout layout, IStateMachine machine, Config settings, RaiseFloors floors, long? historyBytes = null)
    {
        (_layout, _floors) = (layout, new CreationFloors(floors.Revision, floors.Fence));
        (_machine, _store) = (machine, IWrappedMachine.StoreWithin(machine)!);
        _revisionFloor = Math.Max(
            settings.GetLong(StoreBodies.RevisionFloorSetting), ClockFloor.OfExistingKeys(floors.Revision));
        if (layout == StateLayout.Objects)
        {
            _store.OrderEachObject();
            return;
        }

        var leaseSeed = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));
        _store.Execute(StoreBodies.MarkedBegin(historyBytes ?? StoreLimits.DefaultHistoryBytes, leaseSeed), _result);
    }

    /// <summary>Thread-safe.</summary>
    public Reply Execute(Command command)
    {
        using var scope = _lock.EnterScope();
        _command.Clear();
        _result.ResetWrittenCount();
        try
        {
            KeyValueCodec.Write(command, _command);
            _store.Execute(_layout == StateLayout.Objects ? WithFloors(command) : _command.WrittenSpan, _result);
        }
        catch (InvalidCommandException refusal)
        {
            return Replies.Unsendable(command, refusal);
        }

        return KeyValueCodec.ReadResult(command, _result.WrittenSpan.ToArray());
    }

    /// <summary>Encodes the state. Call it once, after the last command.</summary>
    /// <param name="source">See <see cref="InitialState.Source"/>.</param>
    /// <param name="take">Receives each part, which is valid only during the call.</param>
    public InitialState Export(string source, long quotaBytes, Action<ReadOnlyMemory<byte>> take)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var (length, parts) = (0L, 0L);
        foreach (var part in _layout == StateLayout.Objects ? ObjectParts() : SnapshotParts())
        {
            hash.AppendData(part.Span);
            take(part);
            length += part.Length;
            parts++;
        }

        return new InitialState(
            _layout, Epoch.InitialStateLevel, Convert.ToHexStringLower(hash.GetCurrentHash()), source, length, parts,
            quotaBytes, _floors.Revision, _floors.Fence);
    }

    /// <summary>Wraps the command as a gateway and the key's owner do.</summary>
    private ReadOnlySpan<byte> WithFloors(Command command)
    {
        if (KeyValueCodec.IsReadOnly(command))
        {
            return command is StoreCommand ? StoreBodies.Keyed(_command.WrittenSpan) : _command.WrittenSpan;
        }

        var isStrict = command is StoreCommand write && KeyLeases.DependsOnStrictLeases(write);
        return StoreBodies.Keyed(_command.WrittenSpan, _revisionFloor, _floors, hasStrictLeases: isStrict);
    }

    private IEnumerable<ReadOnlyMemory<byte>> SnapshotParts()
    {
        // The history would repeat every value, and no client has seen these revisions. A bump compacts them.
        if (Execute(new BumpRevision(0)).Error is { } error)
        {
            throw new InvariantException("a store with revisions accepts a bump", $"it answers: {error}");
        }

        using var snapshot = new ReplicatedState(_machine, new SessionLimits()).BeginSnapshot();
        var part = new WireWriter(InitialState.PartBytes);
        for (var hasMore = true; hasMore;)
        {
            hasMore = snapshot.Write(part.Buffer, InitialState.PartBytes - part.Length);
            if (part.Length == InitialState.PartBytes || (!hasMore && part.Length > 0))
            {
                yield return part.WrittenMemory;
                part.Clear();
            }
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> ObjectParts()
    {
        var objects = new ReplicatedObjects((IObjectStateMachine)_machine, new SessionLimits());
        var (part, state) = (new WireWriter(InitialState.PartBytes), new WireWriter());
        foreach (var key in _store.Keys())
        {
            state.Clear();
            objects.WriteObject(key, state.Buffer);
            if (part.Length > 0 && part.Length + key.Length + state.Length > InitialState.PartBytes)
            {
                yield return part.WrittenMemory;
                part.Clear();
            }

            part.Bytes(key.Span);
            part.Bytes(state.WrittenSpan);
        }

        yield return part.WrittenMemory;
    }
}
