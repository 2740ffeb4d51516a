using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>Which of two nodes joins anew. A picture is written as self, heard, silent and removed, with | between them.</summary>
public sealed class ClusterPictureTests
{
    [Theory]
    [InlineData("c|b c|a|", "b|a2 b||a c")] // removed, as the other saw
    [InlineData("c|c|a b|", "a2|a2 b2||")] // removed, and all that saw it have restarted since
    [InlineData("c|c||a b", "b|a2 b||a c")] // each removed the other
    [InlineData("c|c||a b", "b|b||a c")] // the same, and the clusters are of one size
    [InlineData("c|c|a b|", "a|a b2||")] // b admitted both and then restarted, and a never got its welcome
    public void Only_the_one_that_is_outside_joins_anew(string outside, string inside)
    {
        Assert.True(Picture(outside).YieldsTo(Picture(inside)));
        Assert.False(Picture(inside).YieldsTo(Picture(outside)));
    }

    [Theory]
    [InlineData("c|c|a b|", "a|a b|c|")] // a partition, and nobody was removed
    [InlineData("c|b c|a|", "a2|a2 b||a")] // one that has not heard yet of a node that came later
    [InlineData("d|c d|a b|", "a|a b|c|")] // a node that joined on the other side of a partition
    [InlineData("a2|||", "b|b c|a|")] // one that waits to get in
    public void Nobody_joins_anew_who_is_in_the_same_cluster_or_in_none(string one, string other)
    {
        Assert.False(Picture(one).YieldsTo(Picture(other)));
        Assert.False(Picture(other).YieldsTo(Picture(one)));
    }

    private static ClusterPicture Picture(string text) => ClusterPicture.Parse(ClusterPicture.Parse(text.Replace('|', '\n'))!.ToText())!;
}
