using System.Text;
using CsCheck;
using Paxi.Actors.Clients;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

public sealed class ReplyTextTests
{
    [Theory]
    [InlineData("", "\"\"")]
    [InlineData("café", "\"café\"")]
    [InlineData("a\"\\\n\u001b\u202e", "\"a\\\"\\\\\\n\\x1b\\xe2\\x80\\xae\"")]
    [InlineData("0123456789012345678901234567890😀!", "\"0123456789012345678901234567890😀\"... (36 bytes)")]
    public void A_value_is_escaped_and_shortened(string value, string shown) =>
        Assert.Equal($"Reply {{ Outcome = Done, Value = {shown} }}", Print(Encoding.UTF8.GetBytes(value)));

    [Fact]
    public void A_failure_shows_its_error() => Assert.Equal(
        "Reply { Outcome = Failed, Error = denied }",
        new Reply { Outcome = Outcome.Failed, Error = "denied" }.ToString());

    [Fact]
    public void Any_bytes_give_one_short_line() => Gen.Byte.Array[0, 300].ForAll(300, static value =>
    {
        Assert.InRange(Print(value).Length, 0, 200);
        Assert.DoesNotContain(Print(value), char.IsControl);
    });

    private static string Print(byte[] value) => new Reply { Outcome = Outcome.Done, Value = value }.ToString();
}
