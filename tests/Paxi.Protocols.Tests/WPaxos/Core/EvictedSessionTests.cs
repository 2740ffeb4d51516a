using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The outcome of a write to a key that has more writers than sessions.</summary>
[Trait("Category", "medium")]
public sealed class EvictedSessionTests : SweepScenario
{
    private const string FewSessions = "sessions.max = 2, client.timeout = 120s, client.retry-interval = 60s";

    /// <summary>Most writes are forwarded. They come from one zone, because a move of the key would copy one.</summary>
    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 30)]
    [InlineData(true, 1)]
    public void A_write_that_was_sent_once_and_refused_is_repeated_in_a_new_session(bool isTransaction, int together)
    {
        const int Writers = 30;
        Start(FewSessions, nodes: 3);
        Do("1.1", new Set("k", Value()));
        var replies = new List<Reply>();
        for (var writer = 1; writer <= Writers; writer++)
        {
            Cluster.ClientAt($"1.{1 + (writer % 3)}").Send(Write(isTransaction), replies.Add);
            Pass(writer % together == 0 ? 1 : 0);
        }

        Until(() => replies.Count == Writers);
        replies.ForEach(static reply => Done(reply));
        Assert.Equal(1 + Writers, Version());
    }

    /// <summary>The owner proposes the write, and passes it on after a new owner has executed that proposal.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_write_that_the_replicas_have_copied_is_not_repeated(bool isTransaction)
    {
        Start($"{FewSessions}, steal.adaptive = off, election-timeout = 30s");
        var client = Cluster.ClientAt("1.1");
        Done(client.Execute(Write(isTransaction)));
        Reply? reply = null;
        Cluster.Network.CutOneWay(["2.1", "3.1"], ["1.1"]);
        client.Send(Write(isTransaction), answer => reply = answer);
        Pass(0.2);
        const int Writers = 20;
        for (var writer = 0; writer < Writers; writer++)
        {
            Do("2.1", new Set("k", Value()));
        }

        Assert.Equal(2 + Writers, Version());
        Cluster.Network.Heal();
        Do("2.1", new Set("k", Value()));
        Until(() => reply is not null);

        Assert.Equal((Outcome.Unknown, FailureKind.ResultLost), (reply!.Outcome, reply.FailureKind));
        Assert.Equal(3 + Writers, Version());
    }

    private Command Write(bool isTransaction) =>
        isTransaction ? new Transact([new Set("k", Value()), new Set("other", Value())]) : new Set("k", Value());

    private long Version() =>
        ((ScanResult)Do("2.1", new Scan(KeyRange.Of("k")) { Mode = ReadMode.Log }).Store!).Entries[0].Version;
}
