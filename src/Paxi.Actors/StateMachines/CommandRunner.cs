using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Versioning;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Executes one command at a time on the state machine, and answers a retry from its client session. It is shared by
/// <see cref="ReplicatedState"/> and <see cref="ObjectStates"/>.
/// </summary>
internal sealed class CommandRunner(IStateMachine machine, int maxOutstanding, MachineGuard? guard)
{
    private readonly ArrayBufferWriter<byte> _result = new();

    /// <summary>
    /// The heap size from which large reads are omitted. Only a server sets it, so simulations stay deterministic.
    /// </summary>
    public static long BusyHeapBytes { get; set; } = long.MaxValue;

    /// <summary>The result of the last <see cref="Write"/>, or the reason why it was refused.</summary>
    public ReadOnlySpan<byte> Result => _result.WrittenSpan;

    /// <param name="body">The body of a logged command; not empty.</param>
    /// <exception cref="OutdatedMachineException">The command is newer than this replica.</exception>
    public bool IsRead(ReadOnlySpan<byte> body)
    {
        guard?.CheckLoggedVersion(body);
        return machine.IsReadOnly(body);
    }

    /// <summary>Executes a write. <see cref="Result"/> then has its result, or the reason why it was refused.</summary>
    public CommandStatus Write(ReadOnlySpan<byte> body) => Run(body, guard);

    private CommandStatus Run(ReadOnlySpan<byte> body, MachineGuard? writeGuard)
    {
        _result.ResetWrittenCount();
        try
        {
            writeGuard?.BeforeWrite(body);
            machine.Execute(body, _result);
            writeGuard?.AfterChange();
            return CommandStatus.Done;
        }
        catch (InvalidCommandException fault)
        {
            return Refuse(Encoding.UTF8.GetBytes(fault.Message));
        }
    }

    /// <summary>Rejects a write without executing it, and puts the reason into <see cref="Result"/>.</summary>
    public CommandStatus Refuse(ReadOnlySpan<byte> reason)
    {
        _result.ResetWrittenCount();
        _result.Write(reason);
        return CommandStatus.Invalid;
    }

    /// <summary>Executes a read, unless no client waits for it.</summary>
    public void Read(long sequence, ReadOnlySpan<byte> body, ResultBlocks? results)
    {
        if (results is not { IsFull: false })
        {
            results?.Omit(sequence);
            return;
        }

        var status = Run(body, null);
        var limit = Result.Length > ResultBlocks.MaxResultBytes && IWrappedMachine.StoreWithin(machine) is not null
            ? ResultBlocks.MaxStoreReadBytes
            : ResultBlocks.MaxResultBytes;
        if (status == CommandStatus.Done && Result.Length > limit)
        {
            var reason = string.Create(CultureInfo.InvariantCulture,
                $"the result has {Result.Length} bytes; at most {limit} fit a message");
            results.Add(sequence, CommandStatus.Invalid, Encoding.UTF8.GetBytes(reason));
            return;
        }

        if (!results.TryOmitRead(sequence, Result.Length, BusyHeapBytes))
        {
            results.Add(sequence, status, Result, limit);
        }
    }

    /// <summary>
    /// Answers read-only commands; a command that is not read-only ends as <see cref="CommandStatus.Invalid"/>.
    /// </summary>
    public IReadOnlyList<ResultBlock> ReadAll(Batch batch)
    {
        var results = new ResultBlocks(batch.Count);
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            results.Begin(reader.Session);
            while (reader.NextCommand())
            {
                var body = reader.Body.Span;
                guard?.CheckVersion(body);
                if (!body.IsEmpty && machine.IsReadOnly(body))
                {
                    Read(reader.Sequence, body, results);
                }
                else
                {
                    results.Add(
                        reader.Sequence, CommandStatus.Invalid, "only a read can be answered outside the log"u8);
                }
            }
        }

        return results.ToBlocks();
    }

    /// <summary>
    /// Answers a duplicate, or a command that is too far ahead. Returns false for a new one, which must be executed.
    /// </summary>
    public bool TryAnswerFromSession(Session session, in BatchReader command, ResultBlocks? results)
    {
        var sequence = command.Sequence;
        if (sequence < session.Lowest)
        {
            results?.Add(sequence, CommandStatus.AlreadyAnswered, default);
        }
        else if (sequence - command.Lowest > maxOutstanding)
        {
            results?.Add(sequence, CommandStatus.Invalid, DescribeTooFarAhead(sequence, command.Lowest));
        }
        else if (session.TryFind(sequence, out var status, out var result))
        {
            results?.Add(sequence, status, result);
        }
        else
        {
            return false;
        }

        return true;
    }

    /// <summary>Answers a command whose session is not open, with the lowest ID that may be opened.</summary>
    /// <param name="floor">The smallest id that may be opened.</param>
    public static void Expired(long sequence, ulong floor, ResultBlocks? results)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, floor);
        results?.Add(sequence, CommandStatus.SessionExpired, bytes);
    }

    private byte[] DescribeTooFarAhead(long sequence, long lowest) =>
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture,
            $"sequence number {sequence} is more than {maxOutstanding} above the lowest outstanding one, {lowest}"));
}
