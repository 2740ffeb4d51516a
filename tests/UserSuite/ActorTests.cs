using Akka.Pattern;
using Akka.Routing;

namespace Shop;

/// <summary>Event filters, supervision, and the other kinds of actors.</summary>
public sealed class ActorTests : ShopSpec
{
    [Fact]
    public void A_filter_counts_a_log_message()
    {
        var account = ActorOf(AccountProps(Store));
        EventFilter.Info(contains: "saved").ExpectOne(() => account.Tell(new Deposit(1)));
    }

    [Fact]
    public async Task A_filter_expects_an_exception()
    {
        var account = ActorOf(AccountProps(Store));
        await account.Ask(new Deposit(7));
        await EventFilter.Exception<ArgumentException>().ExpectOneAsync(() =>
        {
            account.Tell(new Deposit(-1));
            return Task.CompletedTask;
        });
        account.Tell(new Deposit(1));
        await ExpectMsgAsync(new Balance(8));
    }

    [Fact]
    public void A_filter_expects_no_error()
    {
        var account = ActorOf(AccountProps(Store));
        EventFilter.Error().Expect(0, Seconds(0.2), () =>
        {
            account.Tell(new Deposit(1));
            ExpectMsg<Balance>();
        });
        Assert.Throws<FailException>(() => EventFilter.Error().Expect(0, () => account.Tell(new Deposit(5000))));
    }

    [Fact]
    public void A_filter_counts_a_dead_letter()
    {
        var account = ActorOf(AccountProps(Store));
        Within(Seconds(0.9), () =>
        {
            Watch(account);
            Sys.Stop(account);
            ExpectTerminated(account);
        });
        EventFilter.DeadLetter<Deposit>().ExpectOne(() => account.Tell(new Deposit(1)));
    }

    [Fact]
    public void A_receive_timeout_stops_an_actor()
    {
        var idle = ActorOf(actor =>
        {
            actor.OnPreStart = context => context.SetReceiveTimeout(Seconds(1));
            actor.Receive<ReceiveTimeout>((_, context) => context.Stop(context.Self));
        });
        ExpectTerminated(Watch(idle));
    }

    [Fact]
    public async Task An_actor_stops_gracefully()
    {
        var account = ActorOf(AccountProps(Store));
        var stopped = account.WatchAsync();
        Assert.True(await account.GracefulStop(Generous));
        await stopped;
    }

    [Fact]
    public void A_test_actor_ref_uses_the_store()
    {
        ActorOfAsTestActorRef<Account>(AccountProps(Store)).Tell(new Deposit(2));
        ExpectMsg(new Balance(2));
    }

    [Fact]
    public void A_supervisor_restarts_with_backoff()
    {
        AllowErrors(error => error.Cause is ArgumentException);
        var backoff = Backoff.OnFailure(AccountProps(Store), "account", Seconds(0.3), Seconds(1), 0.2, -1);
        var account = ActorOf(BackoffSupervisor.Props(backoff));
        account.Tell(new Deposit(4));
        ExpectMsg<Balance>();
        account.Tell(new Deposit(-1));
        AwaitAssert(() =>
        {
            account.Tell(new Deposit(0));
            ExpectMsg(new Balance(4), Seconds(0.2));
        });
    }

    [Fact]
    public void A_router_reaches_every_routee()
    {
        ActorOf(AccountProps(Store).WithRouter(new RoundRobinPool(3))).Tell(new Broadcast(new Deposit(1)));
        ReceiveN(3);
    }

    [Fact]
    public void A_persistent_actor_recovers()
    {
        var props = Props.Create(() => new Cart(Store));
        var cart = Watch(ActorOf(props));
        cart.Tell("tea");
        ExpectMsg<Reply>();
        Sys.Stop(cart);
        ExpectTerminated(cart);
        ActorOf(props).Tell("milk");
        ExpectMsg<Reply>();
        Store.Tell(Read);
        ExpectMsg<Reply>(reply => reply.Text == "tea,milk");
    }

    [Fact]
    public void A_circuit_breaker_passes_the_reply()
    {
        var breaker = new CircuitBreaker(Sys.Scheduler, 3, Generous, Generous);
        Pipe(() => breaker.WithCircuitBreaker(_ => Store.Ask<Reply>(Read)));
        ExpectMsg<Reply>();
    }
}
