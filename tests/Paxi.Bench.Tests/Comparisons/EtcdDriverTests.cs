using Paxi.Bench.Comparisons;
using Paxi.Bench.Measurement;
using Paxi.Bench.Versus;
using Paxi.Bench.Workloads;
using Xunit;

namespace Paxi.Bench.Tests.Comparisons;

/// <summary>The driver runs against Paxi's etcd API here, so the tests do not need etcd.</summary>
public sealed class EtcdDriverTests
{
    [Fact]
    [Trait("Category", "processes")]
    public async Task Reads_writes_and_every_part_of_a_transaction_reach_the_store()
    {
        var spec = new VersusSpec { Systems = [Contender.Paxi], Program = "", Clients = [] };
        LoadOperation[] operations =
        [
            new("a", null),
            new("a", [1]),
            new("a", null, [new("a", null), new("b", [2]), new("c", null)]),
            new("a", null),
            new("b", null),
        ];
        var results = await Contender.WithAsync(spec, spec.Systems, async (systems, cancellation) =>
        {
            using var session = await systems[0].ConnectAsync(1, cancellation);
            await using var driver = new EtcdDriver([session[0]]);
            var all = new List<LoadResult>();
            foreach (var operation in operations)
            {
                all.Add(await driver.SendAsync(0, operation));
            }

            return all;
        }, CancellationToken.None);

        Assert.All(results, static result => Assert.Equal(LoadOutcome.Done, result.Outcome));
        Assert.Equal([null, null, null, "01", "02"], results.Select(static result => Hex(result.Value)));
        Assert.Equal(["01", null, null], results[2].Parts!.Select(Hex));
    }

    private static string? Hex(ReadOnlyMemory<byte>? value) =>
        value is { } bytes ? Convert.ToHexString(bytes.Span) : null;
}
