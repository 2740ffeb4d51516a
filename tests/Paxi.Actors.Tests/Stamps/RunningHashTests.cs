using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Divergence;
using Paxi.Actors.Stamps;
using Xunit;

namespace Paxi.Actors.Tests.Stamps;

public sealed class RunningHashTests
{
    [Theory]
    [InlineData("a b c", "a x c")]
    [InlineData("a b c", "b a c")]
    [InlineData("a a c", "b b c")]
    [InlineData("ab  c", "a b c")]
    public void A_difference_stays_in_all_later_hashes(string left, string right)
    {
        Assert.True(Of(left).Matches(Of(left).Latest));
        Assert.False(Of(left).Matches(Of(right).Latest));
    }

    /// <summary>Snapshots store the value and releases compare it, so the function must never change.</summary>
    [Fact]
    public void The_value_is_fixed() =>
        Assert.Equal(new LogHash(0, 3, 5318226951328044380), Of("a  0123456789").Latest);

    [Fact]
    public void Slots_outside_of_the_window_are_not_compared()
    {
        var hash = Of("a");
        var first = hash.Latest;
        Assert.Null(hash.Matches(Of("a b").Latest));
        for (var count = 1; count < RunningHash.Window; count++)
        {
            hash.Append(Batch.NoOp);
        }

        Assert.True(hash.Matches(first));
        hash.Append(Batch.NoOp);
        Assert.Null(hash.Matches(first));
    }

    [Fact]
    public void A_hash_that_starts_at_a_snapshot_adopts_an_earlier_origin()
    {
        var late = Of("c", LogHash.StartingAt(2));
        Assert.Null(Of("a b c").Matches(late.Latest));
        Assert.True(late.Matches(Of("a b c").Latest));
        late.Append(BatchOf("d"));
        Assert.Equal(Of("a b c d").Latest, late.Latest);
        Assert.False(late.Matches(Of("a x c d").Latest));
    }

    [Fact]
    public void A_hash_that_is_ahead_is_compared_when_its_slot_is_executed()
    {
        var own = Of("a");
        var comparison = new LogComparison(own);
        comparison.Compare(Of("a x").Latest);
        comparison.Compare(Of("a x c").Latest);
        Assert.Null(comparison.DiffersAt);
        own.Append(BatchOf("b"));
        comparison.Compare(Of("a x c d").Latest);
        Assert.Equal(2, comparison.DiffersAt);
    }

    [Fact]
    public void Appending_allocates_nothing()
    {
        var (hash, batch) = (Of("a"), BatchOf("b"));
        var before = GC.GetAllocatedBytesForCurrentThread();
        hash.Append(batch);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    private static Batch BatchOf(string text) => new(1, Encoding.UTF8.GetBytes(text));

    private static RunningHash Of(string entries, LogHash start = default)
    {
        var hash = new RunningHash();
        hash.Reset(start);
        Array.ForEach(entries.Split(' '), entry => hash.Append(BatchOf(entry)));
        return hash;
    }
}
