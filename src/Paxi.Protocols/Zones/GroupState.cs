using System.Runtime.InteropServices;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Zones;

/// <summary>
/// Executes the log of one Paxos group of <c>vpaxos</c> or <c>wankeeper</c>, in which objects move between groups (see
/// ZoneMessages.cs). It makes moves safe: a command takes effect only if the group serves all its objects at that
/// position of the log, whatever the leader believed when it proposed it. Each object has its own client sessions,
/// which move with it.
/// </summary>
/// <param name="machine">The state machine that lists the objects of a command.</param>
/// <param name="tell">Sends <see cref="NotServed"/> and <see cref="Copied"/> to the owners role.</param>
internal sealed class GroupState(GroupTable table, IObjectStateMachine machine, SessionLimits limits, Action<object> tell)
    : ReplicatedState(table, limits)
{
    private readonly List<ObjectKey> _keys = [];

    public override IReadOnlyList<ResultBlock> Execute(Batch batch, bool wantsResults)
    {
        table.ExpireResults();
        return Run(batch, wantsResults);
    }

    /// <remarks>The router has checked that the batch contains only reads.</remarks>
    public override IReadOnlyList<ResultBlock> Read(Batch batch)
    {
        if (batch is CopyQuery query)
        {
            tell(Copy(query.PendingSteps));
        }
        else if (batch is ExpiryQuery)
        {
            table.TellIfExpiryIsDue();
        }

        return Run(batch, wantsResults: true);
    }

    /// <summary>Routes the commands again, because their objects and sessions may have moved meanwhile.</summary>
    public override IReadOnlyList<ResultBlock> Recall(Batch batch)
    {
        tell(new NotServed(batch));
        return [];
    }

    internal override void ListKeys(KeysQuery query)
    {
        if (query.Range is not { } range)
        {
            query.Add(table.Keys);
            return;
        }

        // A step that is decided and not executed here may have taken its object to another group.
        query.ObjectOfOwnCommand = ObjectOfStep;
        foreach (var key in table.KeysFrom(new ObjectKey(range.Start.Span)))
        {
            var hasState = query.WantsVotes ? table[key].Serves : table[key].Custody != Custody.None;
            if (hasState)
            {
                table.Load(key);
            }

            if (!query.TryAdd(key, hasState ? machine : null))
            {
                return;
            }
        }
    }

    private static ObjectKey ObjectOfStep(ReadOnlyMemory<byte> command)
    {
        var reader = new WireReader(command);
        return ZoneWire.ReadStep(ref reader).Object;
    }

    private static Batch ToBatch(in BatchReader command) =>
        BatchWriter.Block(command.Session, command.Lowest, [(command.Sequence, command.Body)]);

    private ResultBlock[] Run(Batch batch, bool wantsResults)
    {
        var results = wantsResults ? new ResultBlocks(batch.Count) : null;
        List<Batch>? unserved = null;
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                if (reader.Session == Batch.OwnSession)
                {
                    table.Apply(reader.Body);
                }
                else if (CanExecute(reader.Body.Span, allowsSuspended: batch is StaleReads))
                {
                    table.Run(CollectionsMarshal.AsSpan(_keys), ToBatch(in reader),
                        machine.IsReadOnly(reader.Body.Span), results);
                }
                else if (wantsResults)
                {
                    (unserved ??= []).Add(ToBatch(in reader));
                }
            }
        }

        // The changed rows are reported first, so that the router does not propose the commands here again.
        table.TellChanges();
        if (unserved is not null)
        {
            tell(new NotServed(BatchWriter.Join(unserved)));
        }

        return results?.ToBlocks() ?? [];
    }

    /// <summary>Whether the group may execute the command. It leaves the command's objects in <c>_keys</c>.</summary>
    private bool CanExecute(ReadOnlySpan<byte> command, bool allowsSuspended)
    {
        _keys.Clear();
        machine.ListObjects(command, _keys);
        if (_keys.Count == 0)
        {
            _keys.Add(default);
        }

        foreach (var key in _keys)
        {
            if (allowsSuspended ? table[key].Custody == Custody.None : !table[key].Serves)
            {
                return false;
            }
        }

        return true;
    }

    private Copied Copy(IReadOnlyList<PendingStep> pendingSteps)
    {
        var (filled, left, bytes) = (new List<PendingStep>(), new List<ObjectKey>(), 0);
        foreach (var pendingStep in pendingSteps)
        {
            var key = pendingStep.Step.Object;
            if (bytes >= PendingSteps.MaxBytes)
            {
                left.Add(key);
            }
            else if (table[key] is { Serves: true } row && row.Ballot == pendingStep.Step.Ballot)
            {
                var step = pendingStep.Step with { Version = row.Version, State = table.StateOf(key) };
                if (table.IsSmallEnoughToMove(key, step.State))
                {
                    filled.Add(pendingStep with { Step = step, IsCopy = false });
                    bytes += step.SizeHint;
                }
            }
        }

        return new Copied(filled, left);
    }
}
