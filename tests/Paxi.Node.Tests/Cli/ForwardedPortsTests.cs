using Akka.Actor;
using Paxi.Actors.Remoting;
using Paxi.Node.Discovery;
using Xunit;

namespace Paxi.Node.Tests.Cli;

[Trait("Category", "medium")]
public sealed class ForwardedPortsTests
{
    private static readonly Address s_contact = new("akka.tcp", "paxi", "alias", 4111);
    private static readonly Address s_advertised = new("tcp", "paxi", "replica", 4111);

    /// <summary>The numbers are the UIDs that answer the three probes, with 0 for no answer.</summary>
    [Theory]
    [InlineData(1, 1, 1, false)]
    [InlineData(1, 0, 1, true)]
    [InlineData(1, 2, 1, true)]
    [InlineData(1, 2, 2, null)]
    [InlineData(1, 0, 0, null)]
    public async Task A_restart_is_not_taken_for_a_forwarded_port(uint first, uint direct, uint second, bool? expected)
    {
        var uids = new Queue<uint>([first, direct, second]);

        Assert.Equal(expected, await ForwardedPorts.IsForwardedAsync(
            (_, _, _) => Task.FromResult(Answer(uids.Dequeue())), s_contact, CancellationToken.None));
    }

    [Fact]
    public async Task A_pause_is_not_taken_for_a_forwarded_port()
    {
        var resumed = new TaskCompletionSource<HandshakeAnswer?>();
        var probes = 0;

        Assert.False(await ForwardedPorts.IsForwardedAsync(ProbeAsync, s_contact, CancellationToken.None));

        // The replica pauses after the first probe, and resumes when the third arrives.
        Task<HandshakeAnswer?> ProbeAsync(Address address, bool sendsToken, CancellationToken cancellation)
        {
            if (++probes == 3)
            {
                resumed.SetResult(Answer(1));
            }

            return probes == 1 ? Task.FromResult(Answer(1)) : resumed.Task.WaitAsync(cancellation);
        }
    }

    private static HandshakeAnswer? Answer(uint uid) =>
        uid == 0 ? null : new HandshakeAnswer(s_advertised, uid, default, IsDenied: false, TimeSpan.Zero);
}
