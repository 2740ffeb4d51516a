using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Client.Sessions;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>Renewals, watches and the commands of locks do not wait behind a client's other commands.</summary>
public sealed class ClientLaneTests : ClientSpec
{
    private static readonly Command[] Urgent =
    [
        new RenewLeases([1]),
        new ReadChanges([KeyRange.All], 1),
        new Scan(KeyRange.All) { HasPriority = true },
    ];

    [Fact]
    public void Without_a_backlog_they_share_the_session()
    {
        StartOpen();
        Send(new Get("k"));
        var session = Next().Session;
        foreach (var command in Urgent)
        {
            Send(command);
            Assert.Equal(session, Next().Session);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public void With_a_full_window_or_queue_each_kind_gets_a_session_at_the_same_replica(int maxWaiting)
    {
        StartOpen(Defaults with { MaxOutstanding = 1, MaxWaiting = maxWaiting }, leader: Second);
        Send(new Get("sent"));
        HashSet<ulong> sessions = [Next().Session];
        Send(new Get("waits"));
        foreach (var command in Urgent)
        {
            Send(command);
            var open = Next();
            Answer(open);
            var sent = Next();
            Assert.Equal((Second, open.Session), (sent.To, sent.Session));
            Assert.True(sessions.Add(sent.Session));
        }
    }

    [Fact]
    public void A_renewal_follows_a_bounded_number_of_bytes()
    {
        const int Fitting = CommandWindow.MaxBytes >> 20;
        StartOpen();
        Send([.. Enumerable.Repeat(new Set("k", new byte[1 << 20]), Fitting + 2)]);
        var sent = Enumerable.Range(0, Fitting).Select(_ => Next()).ToList();
        Send(Urgent[0]);
        Assert.NotEqual(sent[0].Session, Next().Session);

        Answer(sent[0]);
        Assert.Equal(sent[0].Session, Next().Session);
    }

    [Fact]
    public void The_queue_of_a_lane_is_bounded()
    {
        StartOpen(Defaults with { MaxOutstanding = 1, MaxWaiting = 1 });
        Send(new Get("sent"));
        Next();
        Send(Urgent[0], Urgent[0]);
        Assert.Equal(Replies.Overloaded, Ended().Error);
    }
}
