using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>Splits a client's block of commands by the Paxos group of their keys (see GroupMessages.cs).</summary>
/// <param name="give">Called with a group's number and its part of the block.</param>
internal sealed class GroupSplitter(ReplicaContext context, IObjectStateMachine machine, GroupMap map, Action<int, GroupRequest> give) : BatchSplitter(context, machine)
{
    private static readonly byte[] s_overSeveral = Encoding.UTF8.GetBytes("a transaction over keys of several groups: paxos_groups orders each group by itself and does only transactions within one");

    /// <summary>Each group's commands in the current block; null or empty if it has none.</summary>
    private readonly List<(long Sequence, ReadOnlyMemory<byte> Body)>?[] _parts = new List<(long, ReadOnlyMemory<byte>)>?[map.Count];

    /// <summary>Counts the commands that were refused because they span several groups.</summary>
    public RoleCounter Refused { get; } = new(PaxosMetrics.RefusedCommands, context.Self);

    /// <summary>The number of blocks that were split over several groups.</summary>
    public long Parted { get; private set; }

    protected override (CommandStatus Status, byte[] Result)? Place(long sequence, ReadOnlyMemory<byte> body, IReadOnlyList<ObjectKey> objects)
    {
        // A command that names no object goes to the first group.
        var group = objects.Count == 0 ? 0 : map.GroupOf(objects[0]);
        for (var index = 1; index < objects.Count; index++)
        {
            if (map.GroupOf(objects[index]) != group)
            {
                Refused.Add();
                return (CommandStatus.Invalid, s_overSeveral);
            }
        }

        (_parts[group] ??= []).Add((sequence, body));
        return null;
    }

    protected override void GiveParts(ulong session, long lowest, Batch batch, bool isWhole)
    {
        var groups = 0;
        for (var group = 0; group < _parts.Length; group++)
        {
            if (_parts[group] is not { Count: > 0 } commands)
            {
                continue;
            }

            groups++;
            var part = isWhole && commands.Count == batch.Count ? batch : batch.Part(BatchWriter.Block(session, lowest, commands));
            commands.Clear();
            give(group, new GroupRequest(Mode, part));
        }

        Parted += groups > 1 ? 1 : 0;
    }
}
