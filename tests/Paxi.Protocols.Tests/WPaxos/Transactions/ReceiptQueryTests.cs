using System.Runtime.CompilerServices;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A restart can bring back a receipt for each key, and the queries must not flood the acceptors.</summary>
public sealed class ReceiptQueryTests : RoleSpec
{
    private const int ReceiptCount = 100;

    private readonly Receipts _receipts = new();
    private readonly ReceiptForgetting _forgetting;
    private TimeSpan _now;

    public ReceiptQueryTests()
        : this(new())
    {
    }

    private ReceiptQueryTests(StrongBox<ReplicaContext> started)
        : base("acceptor", protocol: WPaxosProtocol.WPaxos, adjust: context => started.Value = context)
    {
        _forgetting = new ReceiptForgetting(started.Value!, WPaxosOptions.Create(Settings), _receipts);

        // Each receipt fills a query.
        var named = new Place(new ObjectKey(new string('n', 40 << 10)), Ballot(1, Second), 1);
        for (var number = 0; number < ReceiptCount; number++)
        {
            _receipts.Replace(new ObjectKey($"k{number}"), [new Receipt(new(1, number), 1, [named])]);
        }
    }

    [Fact]
    public void Acceptors_that_do_not_answer_get_only_one_further_query_in_each_election_timeout()
    {
        Step(count: 50);

        var timeouts = (int)(_now / WPaxosOptions.Create(Settings).ElectionTimeout);
        Assert.InRange(Told<CoverageQuery>().Count, QueryWindows.MaxUnanswered, QueryWindows.MaxUnanswered + timeouts);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public void Slow_answers_release_all_receipts(int stepsPerAnswer)
    {
        for (var left = 20; left > 0; left--)
        {
            Step(stepsPerAnswer);
            Told<CoverageQuery>().ForEach(query => Answer(First, query));
            Sent<CoverageQuery>(Second).ForEach(query => Answer(Second, query));
            Sent<CoverageQuery>(Third).ForEach(query => Answer(Third, query));
        }

        Assert.Empty(_receipts.Objects);
    }

    private void Answer(ReplicaId from, CoverageQuery query) =>
        Assert.True(_forgetting.TryTake(new CoverageKnown(from, query.Start, query.Round, [SlotCoverage.Covered])));

    private void Step(int count)
    {
        for (var step = 0; step < count; step++)
        {
            _now += TimeSpan.FromMilliseconds(100);
            _forgetting.Step(_now);
        }
    }
}
