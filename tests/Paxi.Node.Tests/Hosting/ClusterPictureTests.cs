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

    /// <summary>The member b has admitted n.</summary>
    [Theory]
    [InlineData("a", "n|a n|b|", "a|a|b|")] // b has stopped
    [InlineData("a", "n|a n|b|", "a|a b2||b", "b2|a b2||")] // b has restarted
    [InlineData("a c", "n|a b c n||", "a|a c|b|", "c|a c|b|")] // n does not monitor b
    [InlineData("a", "n|a m n|b|", "a|a|b|", "m|a m n|b|")] // m has joined through n
    [InlineData("m", "n|a b m n||", "m|m||")] // m never got its welcome, and has formed another cluster
    [InlineData("", "n|a b n||", "a|a b||", "b|a b n||")] // the gossip has not arrived yet
    [InlineData("", "n|a n|b|", "a|a b||")] // only n cannot reach b
    [InlineData("", "n|a b n||", "a|a|b|", "b|b n|a|")] // only a cannot reach b
    [InlineData("", "n|a c n|b|", "a|a c|b|", "c|a c n|b|")] // b has told c
    [InlineData("", "n|a b n||", "a||b|")] // a has left
    [InlineData("", "n|n|a b|")] // n is cut off
    public void Members_stay_unaware_if_no_running_member_can_inform_them(
        string unaware, string own, params string[] answers) =>
        Assert.Equal(unaware, string.Join(' ', Picture(own).FindUnaware(answers.Select(Picture))));

    [Theory]
    [InlineData("n|a n||b", "a|a b2||b", true)]
    [InlineData("n|a b m n||", "m|m||", false)]
    public void Without_the_unaware_members_only_the_smaller_side_joins_again(string own, string other, bool yields)
    {
        var corrected = Picture(own).Without(Picture(own).FindUnaware([Picture(other)]));
        Assert.Equal(yields, corrected.YieldsTo(Picture(other)));
        Assert.Equal(!yields, Picture(other).YieldsTo(corrected));
    }

    private static ClusterPicture Picture(string text) => ClusterPicture.Parse(ClusterPicture.Parse(text.Replace('|', '\n'))!.ToText())!;
}
