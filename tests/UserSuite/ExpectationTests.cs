namespace Shop;

/// <summary>Expectations and probes, each with a case that must pass or must fail.</summary>
public sealed class ExpectationTests : ShopSpec
{
    [Fact]
    public async Task A_probe_gets_the_reply()
    {
        var probe = CreateTestProbe();
        probe.Send(Store, Write);
        await probe.ExpectMsgAsync<Reply>();
        await probe.ExpectNoMsgAsync(Seconds(0.2));
        probe.Send(Store, Read);
        Assert.Throws<FailException>(() => probe.ExpectNoMsg(Seconds(1)));
    }

    [Fact]
    public void A_wrong_or_missing_reply_fails()
    {
        Store.Tell(Read);
        Assert.ThrowsAny<XunitException>(() => ExpectMsg<Reply>(reply => reply.Text == "other"));
        Assert.Throws<FailException>(() => ExpectMsg<Reply>());
    }

    [Fact]
    public async Task Within_bounds_a_block()
    {
        Within(Seconds(1), () =>
        {
            Store.Tell(Write);
            ExpectMsg<Reply>();
            ExpectNoMsg();
        });
        await WithinAsync(Seconds(3), async () =>
        {
            Store.Tell(Read);
            await ExpectMsgAsync<Reply>(reply => reply.Text == "v");
        });
        StartHeartbeat(TestActor);
        Assert.Throws<FailException>(() => Within(Seconds(1), () => ExpectMsg(1) + ExpectMsg(2) + ExpectMsg(3)));
    }

    [Fact]
    public void ReceiveN_has_one_deadline()
    {
        StartHeartbeat(TestActor);
        Assert.Equal(20, ReceiveN(20).Count);
        Assert.Throws<TrueException>(() => ReceiveN(10, Seconds(2)));
    }

    [Fact]
    public void FishForMessage_has_one_deadline()
    {
        StartHeartbeat(TestActor);
        FishForMessage<int>(beat => beat == 4, Seconds(5));
        Assert.Throws<FailException>(() => FishForMessage<int>(beat => beat == 14, Seconds(2)));
    }

    [Fact]
    public void A_probe_of_Akkas_type_fishes()
    {
        TestProbe probe = CreateTestProbe();
        StartHeartbeat(probe);
        probe.FishForMessage<int>(beat => beat == 1);
        Assert.ThrowsAny<XunitException>(() => probe.FishForMessage<int>(beat => beat == 10, Seconds(1)));
    }

    [Fact]
    public void ExpectMsgAllOf_gets_stashed_messages()
    {
        var account = ActorOf(AccountProps(Store));
        account.Tell(new Deposit(1));
        account.Tell(new Deposit(2));
        ExpectMsgAllOf(new Balance(3), new Balance(1));
    }

    [Fact]
    public void ReceiveWhile_ends_at_a_count_or_a_deadline()
    {
        Store.Tell(Write);
        Store.Tell(Read);
        Assert.Equal(2, ReceiveWhile(Generous, message => message as Reply, msgs: 2).Count);
        StartHeartbeat(TestActor);
        Assert.InRange(ReceiveWhile(Seconds(0.7), message => message).Count, 0, 1);
    }

    [Fact]
    public void An_auto_pilot_forwards()
    {
        var probe = CreateTestProbe();
        probe.SetAutoPilot(new DelegateAutoPilot((sender, message) =>
        {
            Store.Tell(message, sender);
            return AutoPilot.KeepRunning;
        }));
        ActorOf(AccountProps(probe.Ref)).Tell(new Deposit(5));
        ExpectMsg(new Balance(5));
        probe.ExpectMsg<Get>();
        probe.ExpectMsg<Set>();
    }

    [Fact]
    public async Task AwaitAssert_repeats_an_ask()
    {
        StartHeartbeat(ActorRefs.Nobody);
        await AwaitAssertAsync(async () => Assert.Equal("3", (await Store.Ask<Reply>(Read)).Text), Seconds(5));
    }

    [Fact]
    public async Task Blocking_and_asynchronous_expectations_alternate()
    {
        for (var i = 0; i < 50; i++)
        {
            Store.Tell(Read);
            ExpectMsg<Reply>();
            Store.Tell(Read);
            await ExpectMsgAsync<Reply>();
        }
    }
}
