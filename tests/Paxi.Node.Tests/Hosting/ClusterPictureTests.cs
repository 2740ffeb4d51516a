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
    [InlineData("n", "n|a n|b|", "a|a|b|")] // b has stopped
    [InlineData("n", "n|a n|b|", "a|a b2||b", "b2|a b2||")] // b has restarted
    [InlineData("n", "n|a b c n||", "a|a c|b|", "c|a c|b|")] // n does not monitor b
    [InlineData("n m", "n|a m n|b|", "a|a|b|", "m|a m n|b|")] // m has joined through n
    [InlineData(null, "n|a b n||", "a|a b||", "b|a b n||")] // the gossip has not arrived yet
    [InlineData(null, "n|a n|b|", "a|a b||")] // only n cannot reach b
    [InlineData(null, "n|a b n||", "a|a|b|", "b|b n|a|")] // only a cannot reach b
    [InlineData(null, "n|a c n|b|", "a|a c|b|", "c|a c n|b|")] // b has told c
    [InlineData(null, "n|a b n||", "a||b|")] // a has left
    [InlineData(null, "n|n|a b|")] // n is cut off
    public void Members_are_omitted_if_no_running_member_can_inform_them(
        string? heard, string own, params string[] answers) =>
        Assert.Equal(heard?.Split(' '), Picture(own).WithoutUnawareMembers(answers.Select(Picture))?.Heard);

    [Theory]
    [InlineData(true, "n|a n||b", "a|a b2||b")]
    [InlineData(true, "n|a b d e f n||", "a|a b|d e f|", "b|a b|d e f|")] // n does not monitor the stopped members
    [InlineData(false, "n|a m n||", "m|m||", "a|a m n||")] // m never got its welcome, and has formed another cluster
    public void Without_the_unaware_members_only_the_smaller_side_joins_again(
        bool yields, string own, string other, params string[] moreAnswers)
    {
        var corrected = Picture(own).WithoutUnawareMembers(moreAnswers.Append(other).Select(Picture))!;
        Assert.Equal(yields, corrected.YieldsTo(Picture(other)));
        Assert.Equal(!yields, Picture(other).YieldsTo(corrected));
    }

    private static ClusterPicture Picture(string text) => ClusterPicture.Parse(ClusterPicture.Parse(text.Replace('|', '\n'))!.ToText())!;
}
