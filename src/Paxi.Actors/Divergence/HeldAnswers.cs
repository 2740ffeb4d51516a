using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.OwnMachines;

/// <summary>Answers that were computed on a state in doubt, in their order. For what has no room the clients ask again.</summary>
internal sealed class HeldAnswers
{
    public const int MostBytes = 64 << 20;

    /// <summary>What a block takes beside its results, about.</summary>
    private const int BlockBytes = 256;

    private readonly Queue<Executed> _answers = new();
    private long _bytes;

    public static bool HasRefusal(ResultBlock block)
    {
        var reader = new WireReader(block.Results);
        for (var left = block.Count; left > 0; left--)
        {
            var (_, status, _) = (reader.VarInt(), (CommandStatus)reader.Byte(), reader.Bytes());
            if (status == CommandStatus.Invalid)
            {
                return true;
            }
        }

        return false;
    }

    public bool TryAdd(Executed answers)
    {
        if (_bytes >= MostBytes)
        {
            return false;
        }

        _answers.Enqueue(answers);
        _bytes += SizeOf(answers);
        return true;
    }

    /// <summary>Takes out those that were computed before the slot was executed.</summary>
    public IEnumerable<Executed> TakeBefore(long slot)
    {
        while (_answers.TryPeek(out var answers) && answers.ExecutedTo < slot)
        {
            _bytes -= SizeOf(answers);
            yield return _answers.Dequeue();
        }
    }

    private static long SizeOf(Executed answers) =>
        BlockBytes + answers.Blocks.Sum(static block => BlockBytes + (long)block.Results.Length);
}
