using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>A client most of whose addresses lead to another cluster.</summary>
public sealed class ReplacedClusterTests
{
    [Fact]
    public async Task A_watch_ends_only_after_every_replica_was_asked()
    {
        var settings = new ClientSettings(
            [new(1, 1), new(1, 2), new(1, 3)], TimeSpan.FromHours(1), TimeSpan.FromSeconds(1), ReadMode.Leader, 8, 8);
        var (sink, reply) = (new Sink(), new TaskCompletionSource<Reply>());
        var home = new HomeZone(settings, sink);
        var session = new ClientSession(ReadMode.Leader, settings, sink, home, new Random(1), 0);
        var read = PendingCommand.Of(new ReadChanges([KeyRange.All], 1), reply);
        read.Accept(settings, 0);
        session.Add(read);
        session.Flush(0);

        for (var step = 1; step < 600 && !read.HasEnded; step++)
        {
            session.Sweep(TimeSpan.FromMilliseconds(100 * step).Ticks);
        }

        Assert.True(read.HasEnded);
        Assert.Contains("lead to another cluster", (await reply.Task).Error, StringComparison.Ordinal);
        Assert.Equal(settings.Replicas.Length, sink.Asked.Count);
    }

    private sealed class Sink : IRequestSink
    {
        public HashSet<ReplicaId> Asked { get; } = [];

        public bool IsClusterReplaced => true;

        public void Send(ReplicaId to, ClientRequests requests) => Asked.Add(to);

        public ulong ChooseSession(ulong floor) => floor + 1;

        public void Ended(Outcome outcome)
        {
        }
    }
}
