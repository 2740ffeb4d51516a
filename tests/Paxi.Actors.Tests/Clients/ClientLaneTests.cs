using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>Renewals, watches and the commands of locks do not wait behind a client's other commands.</summary>
public sealed class ClientLaneTests : ClientSpec
{
    private static readonly Set s_large = new("k", new byte[1 << 20]);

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
        StartOpen();
        Send([.. Enumerable.Repeat(s_large, 12)]);
        Answer(Next());

        // The prompt answer has opened the window to its maximum.
        var sent = Enumerable.Range(0, CommandWindow.MaxBytes >> 20).Select(_ => Next()).ToList();
        Send(Urgent[0]);
        Assert.NotEqual(sent[0].Session, Next().Session);

        Answer(sent[0]);
        Assert.Equal(sent[0].Session, Next().Session);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 4)]
    public void A_small_command_overtakes_only_other_keys_unless_callers_are_unrelated(bool mayReorder, int overtaking)
    {
        StartOpen(Defaults with { MayReorder = mayReorder });
        Send(s_large);
        Next();
        Send(s_large, new Delete("k"), new Get("other"), new Scan(KeyRange.All), new Delete("third"));
        Assert.Equal(overtaking, Next().Sequences.Length);
    }

    [Fact]
    public void The_writes_of_a_key_keep_their_order_in_a_congested_window()
    {
        StartOpen();
        Send(s_large, s_large, new Set("k", "last"));
        for (var block = 0; block < 3; block++)
        {
            Answer(Next());
            Ended();
        }

        Send(new Get("k"));
        Answer(Next());
        Assert.Equal("last", Text(Ended().Value));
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
