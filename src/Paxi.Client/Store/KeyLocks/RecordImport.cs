using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Imports a saved <see cref="LockRecord"/> if its key is absent or holds an earlier, released record. An absent key
/// may have been erased after later holders. So the write has the form of an acquisition, which the store checks
/// against its fence floor: the bound that it keeps on the fencing tokens of erased locks.
/// </summary>
/// <param name="raisedFloor">
/// The record is moved above this fence, so that no token repeats and a held lock stays held; 0 to keep its fence.
/// </param>
internal sealed class RecordImport(KeyLock keys, LockRecord saved, long raisedFloor = 0)
{
    /// <summary>Allows for one sweep (an erasure of keys). A lock that changes more often is in use.</summary>
    private const int MaxWrites = 3;

    public bool IsWritten { get; private set; }

    /// <summary>Each step has one idempotent command. The steps end when one does not succeed.</summary>
    public IEnumerable<LockStep> Steps()
    {
        var record = saved.Fence > raisedFloor ? saved : saved.Above(raisedFloor);
        var step = LockStep.Send(keys.ReadState(ReadMode.Log));
        yield return step;
        for (var writes = 0; step.Result is { } result; writes++)
        {
            var found = KeyLock.Found(result);
            var stored = found is { } bytes ? LockRecord.Parse(bytes) : null;
            IsWritten = writes > 0 && (result.Succeeded || record.IsSameWrite(stored));

            // A sweep during a restore can raise the floor further.
            var meetsFloor = raisedFloor > 0 && saved.IsHeld && stored is { IsFloor: true };
            record = meetsFloor ? saved.Above(Math.Max(stored!.Fence, raisedFloor)) : record;
            var mayReplace = found is null || meetsFloor || (stored is { IsHeld: false } && saved.IsAfter(stored));
            if (IsWritten || !mayReplace || writes == MaxWrites)
            {
                yield break;
            }

            yield return step = LockStep.Send(keys.Replace(stored, record));
        }
    }
}
