using System.Runtime.CompilerServices;
using Paxi.Actors.Store;

namespace Paxi.Node.Budgets;

/// <summary>Counts a batch of changes once, however many watches are sending it. Thread-safe.</summary>
internal sealed class SharedBatches
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Identity, (MemoryBudget.Reservation Memory, int Watches)> _held = [];

    /// <returns>Null if there is no room. Otherwise, dispose of it once.</returns>
    public IDisposable? TryHold(MemoryBudget budget, IReadOnlyList<KeyChange> changes, long bytes)
    {
        var identity = new Identity(changes[0].Key, bytes);
        lock (_lock)
        {
            var memory = _held.TryGetValue(identity, out var held) ? held.Memory : budget.TryReserve(bytes);
            if (memory is null)
            {
                return null;
            }

            _held[identity] = (memory, held.Watches + 1);
            return new Hold(this, identity);
        }
    }

    private void Release(Identity identity)
    {
        lock (_lock)
        {
            var (memory, watches) = _held[identity];
            if (watches > 1)
            {
                _held[identity] = (memory, watches - 1);
                return;
            }

            _held.Remove(identity);
            memory.Dispose();
        }
    }

    /// <summary>Each page decodes its own strings, so the same key instance means the same page of values.</summary>
    private readonly record struct Identity(string FirstKey, long Bytes)
    {
        public bool Equals(Identity other) => ReferenceEquals(FirstKey, other.FirstKey) && Bytes == other.Bytes;

        public override int GetHashCode() => RuntimeHelpers.GetHashCode(FirstKey);
    }

    private sealed class Hold(SharedBatches batches, Identity identity) : IDisposable
    {
        public void Dispose() => batches.Release(identity);
    }
}
