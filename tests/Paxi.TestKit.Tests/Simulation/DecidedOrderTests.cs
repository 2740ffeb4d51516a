using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Simulation;

public sealed class DecidedOrderTests
{
    private readonly List<Operation> _operations = [];
    private readonly DecidedOrder _order = new();

    [Fact]
    public void Reads_find_their_place_between_the_writes()
    {
        Write(1, 0, 10, "a", effect: 5);
        Write(1, 11, 40, "b", effect: 30);
        Read(2, 1, 4, null);
        Read(2, 12, 35, "b");
        Read(3, 12, 20, "a");
        Assert.True(Explains());
    }

    [Theory]
    [InlineData("a")]
    [InlineData(null)]
    [InlineData("never written")]
    public void A_stale_or_strange_read_is_not_explained(string? value)
    {
        Write(1, 0, 10, "a", effect: 5);
        Write(1, 11, 20, "b", effect: 15);
        Read(2, 21, 22, value);
        Assert.False(Explains());
    }

    [Fact]
    public void Reads_do_not_go_back()
    {
        Write(1, 0, 100, "a", effect: 50);
        Read(2, 1, 10, "a");
        Read(3, 11, 20, null);
        Assert.False(Explains());
    }

    [Fact]
    public void A_write_that_was_acknowledged_and_took_no_effect_is_not_explained()
    {
        Write(1, 0, 10, "a", effect: null);
        Assert.False(Explains());
    }

    [Fact]
    public void Writes_against_real_time_are_not_explained()
    {
        Write(1, 20, 30, "b", effect: 21);
        Write(2, 0, 10, "a", effect: 22);
        Assert.False(Explains());
    }

    [Fact]
    public void Unknown_writes_may_or_may_not_have_happened()
    {
        Write(1, 0, null, "a", effect: 90);
        Write(2, 0, null, "lost", effect: null);
        Read(3, 95, 99, "a");
        Assert.True(Explains());
    }

    [Fact]
    public void Equal_deletes_are_told_apart_by_their_times()
    {
        Write(1, 0, 10, "a", effect: 5);
        Delete(2, 11, null);
        Delete(3, 12, 20);
        _order.TakeEffect(999, 15);
        Read(4, 21, 22, null);
        Assert.True(Explains());
    }

    [Fact]
    public void Equal_deletes_are_told_apart_by_what_they_found()
    {
        // The one that ends first found nothing, which fits everywhere; the other one found what the first effect deletes.
        Write(1, 0, 10, "a", effect: 5);
        Delete(2, 11, 30, found: "a");
        Delete(3, 12, 29);
        _order.TakeEffect(999, 15);
        _order.TakeEffect(999, 16);
        Assert.True(Explains());
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Whatever_it_explains_the_checker_accepts()
    {
        var (explained, open) = (0, 0);
        for (var seed = 1UL; seed <= 30; seed++)
        {
            // The limit leaves undecided what the order does not explain and zones do not decide.
            var options = PrimaryCopyTests.Options(seed, "swarm");
            var strict = SimulationRun.Run(new PrimaryCopy(), options with { Limits = new CheckLimits { Configurations = 1, Parallelism = 1 } });
            explained += (int)strict.Coverage["proven by the decided order"];
            Assert.Null(strict.Violation);
            open += strict.Undecided is null ? 0 : 1;
            Assert.Equal(Verdict.Yes, LinearizabilityChecker.Check(strict.History).Verdict);
        }

        // Where an outcome is unknown, the order of decision need not be that of the clients' clocks.
        Assert.True(explained > 0 && open <= 3, $"{explained} explained, {open} open");
    }

    private bool Explains() => _order.Explains(new History(_operations));

    private void Write(long client, long start, long? end, string value, long? effect)
    {
        var body = (UInt128)(_operations.Count + 1);
        _order.Issue(_operations.Count, body);
        _operations.Add(new Operation { Client = client, Kind = OperationKind.Set, Key = "k", Value = value, Start = start, End = end, Ok = end is null ? null : true });
        if (effect is { } time)
        {
            _order.TakeEffect(body, time);
        }
    }

    private void Delete(long client, long start, long? end, string? found = null)
    {
        _order.Issue(_operations.Count, 999);
        _operations.Add(new Operation { Client = client, Kind = OperationKind.Delete, Key = "k", Result = found, Start = start, End = end, Ok = end is null ? null : true });
    }

    private void Read(long client, long start, long end, string? value) =>
        _operations.Add(new Operation { Client = client, Kind = OperationKind.Get, Key = "k", Result = value, Start = start, End = end, Ok = true });
}
