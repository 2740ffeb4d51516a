using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Clients;
using Paxi.Actors.Scheduling;
using Xunit;

namespace Paxi.Actors.Tests.Scheduling;

/// <summary>The dispatchers of roles, remoting and clients: who runs what, and that nothing is lost or done twice at a time.</summary>
[Trait("Category", "medium")]
public sealed class DispatcherTests : Akka.TestKit.Xunit2.TestKit
{
    private const string Roles = "test-roles";
    private const string Remoting = "test-remoting";
    private const string Client = "test-client";
    private const string ClientWithExecutor = "test-client-with-executor";
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private static readonly Config Configuration = ConfigurationFactory.ParseString($$"""
        {{Roles}} {
          type = "{{typeof(RoleDispatcherConfigurator).FullName}}, {{typeof(RoleDispatcherConfigurator).Assembly.GetName().Name}}"
          throughput = 5
          shutdown-timeout = 10ms
        }
        {{Remoting}} {
          type = "{{typeof(RemotingDispatcherConfigurator).FullName}}, {{typeof(RemotingDispatcherConfigurator).Assembly.GetName().Name}}"
          throughput = 5
        }
        {{Client}} {
          type = "Paxi.Actors.Scheduling.ClientDispatcherConfigurator, Paxi.Remoting"
          throughput = 5
        }
        {{ClientWithExecutor}} {
          type = "Paxi.Actors.Scheduling.ClientDispatcherConfigurator, Paxi.Remoting"
          executor = fork-join-executor
        }
        """);

    private static readonly AsyncLocal<string> Ambient = new();

    public DispatcherTests()
        : base(Configuration)
    {
    }

    [Theory]
    [InlineData(Roles)]
    [InlineData(Remoting)]
    [InlineData(Client)]
    public void An_idle_actor_handles_a_message_inline_on_the_socket_thread(string dispatcher)
    {
        var actor = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(dispatcher));
        // Its creation may still be under way, elsewhere.
        AwaitAssert(() =>
        {
            var socket = SocketThread.Run(() => SocketThread.Turn(() => actor.Tell(Where.Instance, TestActor)));
            Assert.Equal(socket, ExpectMsg<Thread>(WaitTimeout).ManagedThreadId);
        }, WaitTimeout);
    }

    [Fact]
    public void A_client_handles_a_message_from_a_caller_on_the_thread_pool()
    {
        var actor = Sys.ActorOf(Props.Create(static () => new TurnWitness()).WithDispatcher(Client));
        SocketThread.Run(() => actor.Tell(Where.Instance, TestActor));
        Assert.Equal((true, true), ExpectMsg<(bool IsPool, bool IsInTurn)>(WaitTimeout));
    }

    [Fact]
    public void A_single_caller_sends_inline_but_roles_get_neither_its_context_nor_its_thread()
    {
        var role = Sys.ActorOf(Props.Create(static () => new CallWitness(null, false)).WithDispatcher(Roles));
        var intake = IntakeOf(role, isLone: true);

        // The first one tells that they are lone, and the actor may still be running when the next one comes.
        AwaitAssert(() => Assert.Equal([(true, null), (false, null)], Call(intake)), WaitTimeout);
    }

    [Fact]
    public void A_client_keeps_to_the_executor_that_was_chosen_for_it()
    {
        var actor = Sys.ActorOf(Props.Create(static () => new TurnWitness()).WithDispatcher(ClientWithExecutor));
        actor.Tell(Where.Instance, TestActor);
        Assert.Equal((false, false), ExpectMsg<(bool IsPool, bool IsInTurn)>(WaitTimeout));
    }

    [Fact]
    public void A_caller_within_a_turn_may_wait_for_its_reply()
    {
        var client = Sys.ActorOf(Props.Create(() => new IntakeWitness(TestActor)).WithDispatcher(Client));
        for (var count = 0; count < 20; count++)
        {
            var intake = new ClientIntake(client, usesThreadPool: true);
            var command = PendingCommand.Of(new Get("k"), TestActor);
            var caller = SocketThread.Run(() => SocketThread.Turn(() => intake.Add(command)));
            Assert.NotEqual(caller, ExpectMsg<Thread>(WaitTimeout).ManagedThreadId);
        }
    }

    [Fact]
    public void An_actor_that_sends_itself_is_still_itself_afterwards()
    {
        var client = Sys.ActorOf(Props.Create(() => new IntakeWitness(TestActor)).WithDispatcher(Client));
        var caller = Sys.ActorOf(Props.Create(() => new Caller(new ClientIntake(client, true), TestActor)));
        AwaitAssert(() =>
        {
            caller.Tell(Where.Instance);
            var told = ReceiveN(2, WaitTimeout);
            Assert.Equal((told.OfType<Thread>().Single(), caller), told.OfType<(Thread, IActorRef)>().Single());
        }, WaitTimeout);
    }

    [Fact]
    public void A_socket_thread_takes_over_role_work_that_is_queued_on_the_thread_pool()
    {
        var first = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(Roles));
        var second = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(Roles));

        // The pool may be first.
        AwaitAssert(() =>
        {
            var socket = SocketThread.Run(() =>
            {
                SocketThread.Call(() => first.Tell(Where.Instance, TestActor));
                SocketThread.Turn(() => second.Tell(Where.Instance, TestActor));
            });
            Assert.Equal([socket, socket], ReceiveN(2, WaitTimeout).Cast<Thread>().Select(static thread => thread.ManagedThreadId));
        }, TimeSpan.FromSeconds(10), TimeSpan.FromMilliseconds(10));
    }

    [Fact]
    public void Among_many_callers_none_sends_itself()
    {
        var role = Sys.ActorOf(Props.Create(static () => new CallWitness(null, false)).WithDispatcher(Roles));
        var intake = IntakeOf(role, isLone: false);
        for (var count = 0; count < 20; count++)
        {
            Assert.Equal([(false, null), (false, null)], Call(intake));
        }
    }

    [Fact]
    public void Roles_leave_a_turn_that_is_cut_short()
    {
        var last = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(Roles));
        var first = Sys.ActorOf(Props.Create(() => new Cutter(last)).WithDispatcher(Roles));
        for (var count = 0; count < 100; count++)
        {
            SocketThread.Run(() => SocketThread.Turn(() => first.Tell(Where.Instance, TestActor)));
            Assert.Equal("paxi roles", ExpectMsg<Thread>(WaitTimeout).Name);
        }
    }

    [Fact]
    public void Roles_handle_messages_from_other_threads_on_a_dedicated_thread()
    {
        var actor = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(Roles));
        for (var count = 0; count < 100; count++)
        {
            actor.Tell(Where.Instance, TestActor);
            var thread = ExpectMsg<Thread>(WaitTimeout);
            Assert.Equal("paxi roles", thread.Name);
            Assert.False(thread.IsThreadPoolThread);
        }
    }

    [Fact]
    public void A_role_that_keeps_the_others_waiting_is_counted()
    {
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "paxi.roles.stall.duration")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        var counted = CreateTestProbe();
        listener.SetMeasurementEventCallback<double>((_, _, _, _) => counted.Ref.Tell(Thread.CurrentThread));
        listener.Start();
        Sys.Dispatchers.Lookup(Roles).Schedule(() =>
        {
            Thread.Sleep(60);
            TestActor.Tell(Thread.CurrentThread);
        });
        var thread = ExpectMsg<Thread>(WaitTimeout);
        counted.FishForMessage(message => message == thread, WaitTimeout);
    }

    [Fact]
    public void Remoting_handles_messages_from_other_threads_on_the_thread_pool()
    {
        var actor = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(Remoting));
        actor.Tell(Where.Instance, TestActor);
        Assert.True(ExpectMsg<Thread>(WaitTimeout).IsThreadPoolThread);
    }

    /// <summary>Sockets and others at the same time: each message once, those of a sender in their order, and never two actors at work.</summary>
    [Fact]
    public void Roles_work_one_at_a_time_and_lose_nothing()
    {
        const int actors = 4;
        const int senders = 6;
        const int messages = 2000;
        var shared = new Shared();
        var roles = Enumerable.Range(0, actors).Select(index =>
            Sys.ActorOf(Props.Create(() => new Counter(shared, senders)).WithDispatcher(Roles))).ToArray();
        // Each passes what it gets to the next one, so that roles bring forth work for roles.
        for (var index = 0; index < actors; index++)
        {
            roles[index].Tell(new Next(index + 1 < actors ? roles[index + 1] : TestActor));
        }

        Parallel.For(0, senders, new ParallelOptions { MaxDegreeOfParallelism = senders }, sender =>
        {
            Action<int> send = number => roles[0].Tell(new Numbered(sender, number));
            Action sendAll = () =>
            {
                for (var number = 0; number < messages; number++)
                {
                    if (sender % 2 == 0)
                    {
                        SocketThread.Turn(() => send(number));
                    }
                    else
                    {
                        send(number);
                    }
                }
            };
            SocketThread.Run(sendAll);
        });

        var next = new int[senders];
        for (var count = 0; count < senders * messages; count++)
        {
            var got = ExpectMsg<Numbered>(WaitTimeout);
            Assert.Equal(next[got.Sender]++, got.Number);
        }

        ExpectNoMsg(TimeSpan.Zero);
        Assert.Equal(0, shared.Overlaps);
    }

    [Fact]
    public void Too_much_for_a_turn_goes_to_the_own_thread_and_the_socket_is_free_again()
    {
        const int rallies = 5000;
        var ping = Sys.ActorOf(Props.Create(() => new Rally(TestActor)).WithDispatcher(Roles));
        var pong = Sys.ActorOf(Props.Create(() => new Rally(TestActor)).WithDispatcher(Roles));
        // Two actors that answer each other for long: a socket's thread has other work.
        var socket = SocketThread.Run(() => SocketThread.Turn(() => ping.Tell(new Ball(rallies, []), pong)));
        var threads = ExpectMsg<Ball>(WaitTimeout).Threads;
        Assert.Equal(rallies + 1, threads.Count);
        Assert.InRange(threads.Count(thread => thread == socket), 0, 64);
        Assert.NotEqual(socket, threads[^1]);
    }

    [Fact]
    public void The_thread_ends_with_the_last_role_and_comes_back_with_the_next_one()
    {
        var first = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(Roles));
        first.Tell(Where.Instance, TestActor);
        var thread = ExpectMsg<Thread>(WaitTimeout);
        Watch(first);
        Sys.Stop(first);
        ExpectTerminated(first, WaitTimeout);
        Assert.True(thread.Join(WaitTimeout));

        var second = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(Roles));
        second.Tell(Where.Instance, TestActor);
        var other = ExpectMsg<Thread>(WaitTimeout);
        Assert.NotSame(thread, other);
        Assert.Equal("paxi roles", other.Name);
    }

    [Fact]
    public void A_role_that_fails_is_restarted_and_goes_on()
    {
        var actor = Sys.ActorOf(Props.Create(static () => new Witness()).WithDispatcher(Roles));
        for (var count = 0; count < 20; count++)
        {
            SocketThread.Run(() => SocketThread.Turn(() => actor.Tell(Fail.Instance, TestActor)));
            actor.Tell(Fail.Instance, TestActor);
            actor.Tell(Where.Instance, TestActor);
            ExpectMsg<Thread>(WaitTimeout);
        }
    }

    private ClientIntake IntakeOf(IActorRef role, bool isLone) =>
        new(Sys.ActorOf(Props.Create(() => new CallWitness(role, isLone)).WithDispatcher(Client)),
            usesThreadPool: true);

    /// <summary>From a thread of the pool; what the client saw, and then the role.</summary>
    private (bool IsInCall, string? Ambient)[] Call(ClientIntake intake)
    {
        var command = PendingCommand.Of(new Get("k"), TestActor);
        Sys.EventStream.Subscribe(TestActor, typeof(Seen));
        _ = Task.Run(() =>
        {
            Ambient.Value = "the caller's";
            intake.Add(command);
        });
        return [.. ReceiveN(2, WaitTimeout).Cast<Seen>().Select(static seen => (seen.IsInCall, seen.Ambient))];
    }

    private sealed record Seen(bool IsInCall, string? Ambient);

    private sealed class CallWitness(IActorRef? next, bool isLone) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is ClientIntake intake)
            {
                intake.Took(intake.TryTake(out _) ? 1 : 0, isLone);
            }

            Context.System.EventStream.Publish(new Seen(InlineExecution.IsInCall, Ambient.Value));
            next?.Tell(Where.Instance);
        }
    }

    private sealed class IntakeWitness(IActorRef to) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            var intake = (ClientIntake)message;
            intake.Took(intake.TryTake(out _) ? 1 : 0, hasAtMostOneCommand: true);
            to.Tell(Thread.CurrentThread);
        }
    }

    private sealed class Caller(ClientIntake intake, IActorRef to) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            intake.Add(PendingCommand.Of(new Get("k"), to));
            to.Tell((Thread.CurrentThread, Context.Self));
        }
    }

    private sealed record Where
    {
        public static readonly Where Instance = new();
    }

    private sealed record Fail
    {
        public static readonly Fail Instance = new();
    }

    private sealed record Numbered(int Sender, int Number);

    private sealed record Next(IActorRef Actor);

    private sealed record Ball(int Left, List<int> Threads);

    private sealed class Shared
    {
        private int _active;
        private int _overlaps;

        public int Overlaps => Volatile.Read(ref _overlaps);

        public void Enter()
        {
            if (Interlocked.Increment(ref _active) > 1)
            {
                Interlocked.Increment(ref _overlaps);
            }
        }

        public void Leave() => Interlocked.Decrement(ref _active);
    }

    private sealed class Witness : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Fail)
            {
                throw new InvalidOperationException("told to");
            }

            Sender.Tell(Thread.CurrentThread);
        }
    }

    private sealed class TurnWitness : UntypedActor
    {
        protected override void OnReceive(object message) =>
            Sender.Tell((Thread.CurrentThread.IsThreadPoolThread, InlineExecution.IsRunning));
    }

    private sealed class Cutter(IActorRef next) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            InlineExecution.CutShort();
            next.Forward(message);
        }
    }

    private sealed class Counter(Shared shared, int senders) : UntypedActor
    {
        private readonly int[] _next = new int[senders];
        private IActorRef _to = ActorRefs.Nobody;

        protected override void OnReceive(object message)
        {
            shared.Enter();
            switch (message)
            {
                case Next next:
                    _to = next.Actor;
                    break;
                case Numbered numbered when numbered.Number == _next[numbered.Sender]:
                    _next[numbered.Sender]++;
                    Thread.SpinWait(20);
                    _to.Tell(numbered);
                    break;
                default:
                    // Not in its order: the test misses it.
                    break;
            }

            shared.Leave();
        }
    }

    private sealed class Rally(IActorRef end) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Ball ball)
            {
                ball.Threads.Add(Environment.CurrentManagedThreadId);
                var to = ball.Left == 0 ? end : Sender;
                to.Tell(ball with { Left = ball.Left - 1 }, Self);
            }
        }
    }
}
