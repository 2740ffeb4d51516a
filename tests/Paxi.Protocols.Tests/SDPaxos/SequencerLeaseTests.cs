using Paxi.Actors;
using Paxi.Protocols.SDPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.SDPaxos;

public sealed class SequencerLeaseTests
{
    private static readonly ReplicaId s_holder = new(1, 1);
    private static readonly ReplicaId s_rival = new(1, 2);
    private readonly SequencerLease _lease = new();

    [Fact]
    public void It_excludes_other_candidates_until_it_expires_or_is_released()
    {
        var until = TimeSpan.FromSeconds(1);
        _lease.Grant(s_holder, until);
        Assert.False(_lease.IsHeldByOtherThan(s_holder, TimeSpan.Zero));
        Assert.True(_lease.IsHeldByOtherThan(s_rival, TimeSpan.Zero));
        Assert.False(_lease.IsHeldByOtherThan(s_rival, until));

        _lease.Release();
        Assert.False(_lease.IsHeldByOtherThan(s_rival, TimeSpan.Zero));
    }

    [Fact]
    public void Only_the_highest_request_waits()
    {
        var highest = new ViewRequest(s_rival, new Ballot(3, s_rival), 1);
        _lease.Defer(highest);
        _lease.Defer(highest with { View = new Ballot(2, s_rival) });

        Assert.Same(highest, _lease.TakeDeferred());
        Assert.Null(_lease.TakeDeferred());
    }
}
