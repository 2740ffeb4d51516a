using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>A queue of results that are withheld while the state may have diverged (see RefusalMessages.cs).</summary>
internal sealed class HeldAnswers() : BoundedQueue<Executed>(maxBytes: 64 << 20)
{
    /// <summary>The approximate size of a block without its results.</summary>
    private const int BlockBytes = 256;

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

    public void Add(Executed results) =>
        Add(results, BlockBytes + results.Blocks.Sum(static block => BlockBytes + (long)block.Results.Length));

    /// <summary>Removes the results that were computed before the slot was executed.</summary>
    public IEnumerable<Executed> TakeBefore(long slot)
    {
        while (Count > 0 && Peek().ExecutedTo < slot)
        {
            yield return Take();
        }
    }
}
