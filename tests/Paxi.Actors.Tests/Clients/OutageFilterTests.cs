using System.Security.Authentication;
using Paxi.Actors.Clients;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

public sealed class OutageFilterTests
{
    [Fact]
    public void Another_cause_at_the_same_peer_is_reported()
    {
        const string Text = "Association with remote system akka.tcp://shop@a:1 has failed";
        var filter = new OutageFilter(new StoppedClock());

        Assert.False(IsRepeated(Text, new IOException()));
        Assert.False(IsRepeated(Text, new IOException("wrapped", new AuthenticationException())));
        Assert.False(IsRepeated($"{Text} Caused by: [System.Net.Sockets.SocketException (111): refused]", null));
        Assert.True(IsRepeated($"{Text} Caused by: [System.IO.IOException: closed]", null));
        Assert.True(IsRepeated(Text, null));

        bool IsRepeated(string text, Exception? cause) => filter.IsRepeated(text, OutageFilter.FindCause(text, cause));
    }

    private sealed class StoppedClock : TimeProvider
    {
        public override long GetTimestamp() => 0;
    }
}
