using System.Net;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>These tests open no connection.</summary>
public sealed class CallerHostTests
{
    [Theory]
    [InlineData("192.0.2.7", "localhost", "192.0.2.7")]
    [InlineData("2001:db8::7", "localhost", "[2001:db8::7]")]
    [InlineData("127.0.0.6", "192.0.2.7", "192.0.2.7")]
    [InlineData("192.0.2.1", "other.test", "other.test")]
    [InlineData("::1", "[::1]", "[::1]")]
    [InlineData("127.0.0.1", "localhost:1/user", "unknown.invalid")]
    public void A_caller_is_local_only_if_both_hosts_are(string source, string announced, string expected) =>
        Assert.Equal(expected, CallerHost.Of(IPAddress.Parse(source), IPAddress.Parse("::ffff:192.0.2.1"), announced));
}
