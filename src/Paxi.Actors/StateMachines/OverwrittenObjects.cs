using System.Buffers;
using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A state machine for protocols that store the last write of each object instead of a state. It determines which
/// commands such protocols support, and what a read returns after a write.
/// </summary>
public sealed class OverwrittenObjects
{
    private readonly IObjectStateMachine _machine;
    private readonly List<ObjectKey> _objects = [];
    private readonly ArrayBufferWriter<byte> _result = new();

    /// <param name="machine">An instance that is not shared. It stays empty.</param>
    public OverwrittenObjects(IObjectStateMachine machine)
    {
        ArgumentNullException.ThrowIfNull(machine);
        _machine = machine;
        machine.OrderEachObject();
    }

    /// <summary>The result of the last call, or one line that explains why there is none.</summary>
    public ReadOnlySpan<byte> Result => _result.WrittenSpan;

    /// <summary>
    /// Whether the command reads or replaces one object; <see cref="Result"/> is then that of a write.
    /// </summary>
    /// <param name="key">The object.</param>
    /// <param name="isRead">Whether it only reads.</param>
    public bool TryFind(ReadOnlyMemory<byte> command, out ObjectKey key, out bool isRead)
    {
        _objects.Clear();
        _result.ResetWrittenCount();
        (key, isRead) = (default, _machine.IsReadOnly(command.Span));
        try
        {
            _machine.ListObjects(command.Span, _objects);
            if (_objects.Count == 1 && (isRead || _machine.TryOverwrite(command.Span, _result)))
            {
                key = _objects[0];
                return true;
            }

            return Fail("this protocol has no compare-and-set and no transactions");
        }
        catch (InvalidCommandException fault)
        {
            return Fail(fault.Message);
        }
    }

    /// <summary>The bytes to store for a write; empty if the write deletes the object.</summary>
    public ReadOnlyMemory<byte> Kept(ReadOnlyMemory<byte> write) =>
        _machine.Removes(write.Span) ? ReadOnlyMemory<byte>.Empty : write;

    /// <summary>
    /// Reads the object as that write left it. <see cref="Result"/> then has the result, or the reason for a failure.
    /// </summary>
    /// <param name="kept">The stored bytes of the last write; empty for an absent object.</param>
    public CommandStatus Read(ObjectKey key, ReadOnlyMemory<byte> kept, ReadOnlyMemory<byte> read)
    {
        try
        {
            if (!kept.IsEmpty)
            {
                _result.ResetWrittenCount();
                _machine.Execute(kept.Span, _result);
            }

            _result.ResetWrittenCount();
            _machine.Execute(read.Span, _result);
            return CommandStatus.Done;
        }
        catch (InvalidCommandException fault)
        {
            Fail(fault.Message);
            return CommandStatus.Invalid;
        }
        finally
        {
            if (!kept.IsEmpty)
            {
                _machine.ReadObject(key, default);
            }
        }
    }

    private bool Fail(string reason)
    {
        _result.ResetWrittenCount();
        _result.Write(Encoding.UTF8.GetBytes(reason));
        return false;
    }
}
