using System.Buffers;
using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A state machine for protocols that keep of each object the last command that wrote it, instead of a state: it says which commands those can do, and what a read finds after such a command.
/// </summary>
public sealed class OverwrittenObjects
{
    private readonly IObjectStateMachine _machine;
    private readonly List<ObjectKey> _objects = [];
    private readonly ArrayBufferWriter<byte> _result = new();

    /// <param name="machine">Of nobody else; it stays empty.</param>
    public OverwrittenObjects(IObjectStateMachine machine)
    {
        ArgumentNullException.ThrowIfNull(machine);
        _machine = machine;
        machine.OrderEachObject();
    }

    /// <summary>Of the last call: the result, or in one line why there is none.</summary>
    public ReadOnlySpan<byte> Result => _result.WrittenSpan;

    /// <summary>Whether the command reads or replaces one object; <see cref="Result"/> is then that of a write.</summary>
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

    /// <summary>What is to be kept of a write: nothing when it leaves the object absent.</summary>
    public ReadOnlyMemory<byte> Kept(ReadOnlyMemory<byte> write) => _machine.Removes(write.Span) ? ReadOnlyMemory<byte>.Empty : write;

    /// <summary>Reads the object as that write has left it; <see cref="Result"/> has what the read gives, or why it cannot be done.</summary>
    /// <param name="kept">Of the last write; empty for an object that is absent.</param>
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
