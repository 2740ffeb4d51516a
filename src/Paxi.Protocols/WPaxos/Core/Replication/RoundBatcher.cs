using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The proposals or reads that wait for the next flush. The answers to a round are counted against one quorum system,
/// so a round never mixes the keys of different placement rules.
/// </summary>
/// <param name="size">The bytes that an item takes in a message.</param>
internal sealed class RoundBatcher<T>(RouterContext router, Func<T, int> size)
{
    private readonly List<T>[] _items = [.. router.Neighbours.Groups.Select(static _ => new List<T>())];

    /// <summary>The groups that have items.</summary>
    private readonly Queue<KeyVoters> _waiting = new();

    /// <summary>How many items of the first waiting group were taken.</summary>
    private int _taken;

    public void Add(ObjectKey key, T item)
    {
        var voters = router.VotersOf(key);
        var items = _items[voters.Group.Index];
        if (items.Count == 0)
        {
            _waiting.Enqueue(voters);
        }

        items.Add(item);
        router.Flusher.Queue();
    }

    /// <summary>Takes as many items of one rule as fit into a message. Call it until it returns false.</summary>
    /// <param name="round">Valid until the next call.</param>
    public bool TryTake([NotNullWhen(true)] out KeyVoters? voters, out ReadOnlySpan<T> round)
    {
        while (_waiting.TryPeek(out voters))
        {
            var items = _items[voters.Group.Index];
            if (_taken < items.Count)
            {
                var count = WPaxosWire.CountFitting(items, _taken, VoteRounds.MaxItems, VoteRounds.MaxBytes, size);
                round = CollectionsMarshal.AsSpan(items).Slice(_taken, count);
                _taken += count;
                return true;
            }

            items.Clear();
            _taken = 0;
            _waiting.Dequeue();
        }

        round = default;
        return false;
    }
}
