using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Which objects lose their results early when a replica holds too many.</summary>
public sealed class ResultLimitTests
{
    private const int Large = 1 << 20;

    private readonly List<ObjectKey> _evicted = [];
    private readonly ResultExpiry _expiry;
    private TimeSpan _now;

    public ResultLimitTests() => _expiry = new ResultExpiry(TimeSpan.FromSeconds(30), () => _now, (key, mark) =>
    {
        if (mark.CoversAll)
        {
            _evicted.Add(key);
        }

        return 0;
    });

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public void A_bulk_delete_of_large_values_does_not_evict_a_small_result(int heldBefore)
    {
        Note("small", 1, 10);
        Note("large", 70, heldBefore);
        Note("large", 70, Large);
        Assert.Equal(Keys("large", 7), _evicted);
    }

    [Fact]
    public void Many_small_results_do_not_evict_a_new_large_one()
    {
        Note("small", 64 << 10, 1 << 10);
        Note("large", 1, Large);
        Assert.Equal(Keys("small", 1 << 10), _evicted);
    }

    [Fact]
    public void Objects_that_have_expired_or_shrunk_are_not_evicted_as_large_ones()
    {
        Note("expired", 10, Large);
        _now += TimeSpan.FromSeconds(30);
        Note("shrunk", 10, Large);
        Note("shrunk", 10, 10);
        Note("large", 64, Large);
        Assert.Equal(Keys("large", 1), _evicted);
    }

    private static IEnumerable<ObjectKey> Keys(string prefix, int count) =>
        Enumerable.Range(0, count).Select(number => new ObjectKey($"{prefix}{number}"));

    private void Note(string prefix, int count, int bytes)
    {
        foreach (var key in Keys(prefix, count))
        {
            _expiry.Note(key, bytes);
            _expiry.Run();
        }

        Assert.False(_expiry.IsFull);
    }
}
