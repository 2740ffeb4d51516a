using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Xunit;
using StoreClient = Paxi.Actors.Store.StoreClient;

namespace Paxi.Protocols.Tests.StoreGates;

public sealed class FailureKindTests
{
    /// <summary>The texts are those of released replicas, so they must not be changed here.</summary>
    [Theory]
    [InlineData(CommandStatus.Refused, "the store is full: replica 1.1 uses 1 MiB", FailureKind.StoreFull)]
    [InlineData(CommandStatus.Invalid, "the state machine has reached its MaxStateBytes, 9", FailureKind.StoreFull)]
    [InlineData(CommandStatus.Invalid, "overloaded, retry", FailureKind.Overloaded)]
    [InlineData(CommandStatus.Invalid, "the key 'overloaded' is too long", FailureKind.Invalid)]
    [InlineData(CommandStatus.Refused, "the command needs version 2", FailureKind.FailedPrecondition)]
    [InlineData(CommandStatus.Refused, "any text [fault 10, oldest 0, revision 0]", FailureKind.StoreFull)]
    [InlineData(CommandStatus.Invalid, "any text [fault 11, oldest 0, revision 0]", FailureKind.PermissionDenied)]
    public void A_result_has_the_same_kind_with_either_outcome(CommandStatus status, string text, FailureKind kind)
    {
        var command = PendingCommand.Of(new Put("k", "v"), new TaskCompletionSource<Reply>());
        var from = new ClientReplies(1, default, 0, Ballot.Zero, 0, 0, default);
        foreach (var (copies, outcome) in new[] { (1, Outcome.Failed), (2, Outcome.Unknown) })
        {
            (command.SentAttempts, command.AttemptsDiffer) = (copies, copies > 1);
            var reply = Replies.Of(command, status, Encoding.UTF8.GetBytes(text), from) with { Error = "reworded" };
            Assert.Equal((outcome, kind), (reply.Outcome, StoreClient.Fault(reply).FailureKind));
        }
    }

    [Theory]
    [InlineData(FailureKind.Overloaded, "denied", true)]
    [InlineData(FailureKind.NoQuorum, "invalid", true)]
    [InlineData(FailureKind.PermissionDenied, "timed out", false)]
    [InlineData(FailureKind.StoreFull, "overloaded, retry", false)]
    [InlineData(FailureKind.None, "timed out before it was sent", false)]
    [InlineData(FailureKind.None, "denied: no permission", false)]
    public void The_text_never_decides_about_a_retry(FailureKind kind, string text, bool isRetried)
    {
        var reply = Replies.Failed(text, kind);
        var store = new StoreClient((_, _) => Task.FromResult(reply), TimeProvider.System);
        Assert.Equal(isRetried, store.IsTransient(reply));
    }

    [Fact]
    public void A_missing_quorum_differs_from_silence()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Zones = 1, Nodes = 3 });
        cluster.Start();
        var client = cluster.AddClient();
        string[] replicas = ["1.1", "1.2", "1.3"];
        Assert.Equal((Outcome.Done, FailureKind.None), Write("1"));

        Array.ForEach(replicas, one => cluster.Network.CutOneWay([one], [.. replicas.Where(other => other != one)]));
        Assert.Equal((Outcome.Unknown, FailureKind.NoQuorum), Write("2"));

        cluster.Network.Heal();
        Assert.Equal((Outcome.Done, FailureKind.None), Write("3"));
        cluster.Network.CutOneWay(replicas, [client.Name]);
        Assert.Equal((Outcome.Unknown, FailureKind.TimedOut), Write("4"));

        (Outcome, FailureKind) Write(string value)
        {
            var reply = client.Execute(new Set("k", value), TimeSpan.FromSeconds(11));
            return (reply.Outcome, reply.FailureKind);
        }
    }
}
