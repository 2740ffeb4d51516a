using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class ClusterPictureTests
{
    [Fact]
    public void A_node_that_was_removed_unnoticed_is_not_joined()
    {
        ClusterPicture[] pictures = [Of("a", "a b c", 1), Of("b", "b c", 9), Of("c", "b c", 8), Of("d", "", 0)];

        Assert.Equal("c", ClusterPicture.ChooseToJoin(pictures)!.Self);
        Assert.Null(ClusterPicture.ChooseToJoin(pictures[3..]));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(9)]
    public void A_rolling_restart_in_any_order_unites_any_clusters(int size)
    {
        var random = new Random(size);
        for (var trial = 0; trial < 200; trial++)
        {
            var nodes = Enumerable.Range(0, size).ToArray();
            var clusterOf = Array.ConvertAll(nodes, _ => random.Next(3));
            var uptime = Array.ConvertAll(nodes, _ => 100 + random.Next(100));
            random.Shuffle(nodes);
            foreach (var (turn, node) in nodes.Index())
            {
                var others = nodes.Except([node]).Order().ToList();
                var chosen = ClusterPicture.ChooseToJoin(others.ConvertAll(one => Of(
                    $"{one}", string.Join(' ', others.Where(other => clusterOf[other] == clusterOf[one])),
                    uptime[one])));
                (clusterOf[node], uptime[node]) = (clusterOf[chosen!.Self[0] - '0'], size - turn);
            }

            Assert.Single(clusterOf.Distinct());
        }
    }

    [Fact]
    public void The_text_has_the_four_lines_of_the_previous_release()
    {
        Assert.Equal("a\na b\n\nuptime=7", new ClusterPicture("a", ["a", "b"], 7).ToText());
        Assert.Equal(7, ClusterPicture.Parse("a\na b\nc\nd uptime=7")!.Uptime);
    }

    private static ClusterPicture Of(string self, string heard, long uptime) =>
        ClusterPicture.Parse($"{self}\n{heard}\n\nuptime={uptime}")!;
}
