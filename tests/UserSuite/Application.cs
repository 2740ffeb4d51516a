using Akka.Persistence;

namespace Shop;

public sealed record Deposit(int Amount);

public sealed record Balance(int Amount);

/// <summary>Stashes messages while it loads its balance, and writes with Ask and PipeTo.</summary>
public sealed class Account : ReceiveActor, IWithUnboundedStash
{
    private readonly IActorRef _store;
    private int _balance;

    public Account(IActorRef store)
    {
        _store = store;
        Receive<Reply>(reply =>
        {
            _balance = int.Parse(reply.Text ?? "0");
            Become(Ready);
            Stash.UnstashAll();
        });
        ReceiveAny(_ => Stash.Stash());
    }

    public IStash Stash { get; set; } = null!;

    protected override void PreStart() => _store.Ask<Reply>(new Get("account")).PipeTo(Self);

    private void Ready()
    {
        Receive<Deposit>(deposit => deposit.Amount < 0, _ => throw new ArgumentException("the amount is negative"));
        Receive<Deposit>(deposit =>
        {
            _balance += deposit.Amount;
            var balance = new Balance(_balance);
            _store.Ask<Reply>(new Set("account", $"{_balance}")).PipeTo(Self, Sender, _ => balance);
        });
        Receive<Balance>(balance =>
        {
            Context.GetLogger().Info("saved {0}", balance.Amount);
            if (balance.Amount > 1000)
            {
                Context.GetLogger().Error("the limit is exceeded");
            }

            Sender.Tell(balance);
        });
    }
}

/// <summary>Awaits some work, and then increments the key that it was sent.</summary>
public sealed class AsyncCounter : ReceiveActor
{
    public AsyncCounter(IActorRef store, Func<Task> work) => ReceiveAsync<string>(async key =>
    {
        await work();
        var count = int.Parse((await store.Ask<Reply>(new Get(key))).Text ?? "0") + 1;
        await store.Ask<Reply>(new Set(key, $"{count}"));
        Sender.Tell(count);
    });
}

/// <summary>Writes the next number twice a second, and reports it.</summary>
public sealed class Heartbeat : ReceiveActor, IWithTimers
{
    public Heartbeat(IActorRef store, IActorRef listener)
    {
        var beat = 0;
        Receive<string>(_ => store.Tell(new Set("k", $"{++beat}")));
        Receive<Reply>(_ => listener.Tell(beat));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("beat", "tick", TimeSpan.FromSeconds(0.5));
}

/// <summary>Persists each item in Akka's default journal, and copies the list to the store.</summary>
public sealed class Cart : ReceivePersistentActor
{
    public Cart(IActorRef store)
    {
        var items = new List<string>();
        Recover<string>(items.Add);
        Command<string>(command => Persist(command, item =>
        {
            items.Add(item);
            store.Forward(new Set("k", string.Join(',', items)));
        }));
    }

    public override string PersistenceId => "cart";
}
