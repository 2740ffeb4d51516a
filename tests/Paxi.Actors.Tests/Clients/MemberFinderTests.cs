using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Remoting;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>When a client connects through a contact point, which may be a load balancer.</summary>
public sealed class MemberFinderTests : IAsyncLifetime
{
    private static readonly Address Contact = new("akka.tcp", "paxi", "127.0.0.1", 1);
    private static readonly Address Announced = Contact.WithPort(2);
    private static readonly Address Channel = ContactChannel.At(Contact, 0, "paxi");

    private readonly ActorSystem _system = ActorSystem.Create("finder", "akka.loglevel = OFF");
    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<HandshakeAnswer?> _direct = new();
    private readonly ClusterPin _pin = new([Contact], null);
    private Address _announced = Announced;

    private Address Route => _pin.Replicas.Single();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task The_contact_point_becomes_the_route_only_after_the_announced_address_has_failed()
    {
        var finder = Start(startupLimit: TimeSpan.FromHours(1));
        await _asked.Task.WaitAsync(Polling.Default.Timeout);
        await finder.Ask<ActorIdentity>(new Identify(null), Polling.Default.Timeout);
        Assert.Equal(Contact, Route);

        _direct.SetResult(null);
        await Polling.Default.UntilAsync(() => Route == Channel);
    }

    [Fact]
    public async Task A_silent_announced_address_delays_the_route_only_until_the_startup_limit()
    {
        Start(startupLimit: TimeSpan.FromMilliseconds(200));

        await Polling.Default.UntilAsync(() => Route != Contact);

        Assert.Equal(Channel, Route);
    }

    [Fact]
    public async Task A_contact_point_that_later_announces_a_silent_address_becomes_its_route()
    {
        var finder = Start(startupLimit: TimeSpan.FromMilliseconds(200));
        await Polling.Default.UntilAsync(() => Route == Channel);

        _announced = Contact.WithPort(3).WithSystem("Shop");
        finder.Tell(new MemberFinder.Refresh(InUse: null));

        await Polling.Default.UntilAsync(() => Route != Channel);
        Assert.Equal(ContactChannel.At(Contact, 0, "Shop"), Route);
    }

    [Fact]
    public async Task A_contact_point_is_asked_again_when_no_known_address_describes_the_cluster()
    {
        _direct.SetResult(new HandshakeAnswer(Announced, 7, default, IsDenied: false, TimeSpan.Zero));
        var finder = Start(startupLimit: TimeSpan.FromHours(1));
        await Polling.Default.UntilAsync(() => Route == Announced);

        _announced = Contact.WithPort(3);

        await Polling.Default.UntilAsync(() =>
        {
            finder.Tell(new MemberFinder.Refresh(InUse: Announced));
            return Route == _announced;
        });
    }

    [Fact]
    public async Task A_handshake_that_hangs_does_not_hold_up_the_next_one()
    {
        var answer = new HandshakeAnswer(Announced, 7, default, IsDenied: false, TimeSpan.Zero);
        ContactRoutes.Of(_system).ProbeAsync = (_, _, _) =>
            _asked.TrySetResult() ? _direct.Task : Task.FromResult<HandshakeAnswer?>(answer);

        var resolving = new MemberProbes(_system, _pin).ResolveAsync(Contact);

        Assert.Same(answer, await resolving.WaitAsync(Polling.Default.Timeout));
    }

    private IActorRef Start(TimeSpan startupLimit)
    {
        ContactRoutes.Of(_system).ProbeAsync = (address, _, _) =>
        {
            if (address == Contact)
            {
                return Task.FromResult<HandshakeAnswer?>(new(_announced, 7, default, IsDenied: false, TimeSpan.Zero));
            }

            _asked.TrySetResult();
            return _direct.Task;
        };
        ImmutableArray<Member> configured = [new(Member.Placeholder(0), Contact)];
        return _system.ActorOf(Props.Create<MemberFinder>(
            configured, new MemberOptions { HasContactPoints = true }, _pin, startupLimit));
    }
}
