using System.Collections.Concurrent;
using Paxi.Actors.Journal;
using Paxi.Actors.Scheduling;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

[Trait("Category", "processes")]
public sealed class RoleStartTests
{
    /// <summary>While a socket's thread loads a large store, the node answers no heartbeat and no probe.</summary>
    [Fact]
    public async Task Roles_do_not_load_the_store_on_the_thread_of_a_socket_or_the_journal()
    {
        await using var cluster = new TestCluster(1, "algorithm = wpaxos");
        var (deployment, self) = (Deployment.Of(cluster.Settings), cluster.Settings.Replicas[0]);
        var store = new ObservedJournal(NodeStores.Open(deployment, [self])[0]);
        await using var node = new ReplicaNode(deployment, self, store, cluster.Console);
        await node.StartAsync(CancellationToken.None);
        await cluster.BootstrapAsync(node);
        await cluster.UntilAsync("the roles read the journal", () => Task.FromResult(!store.WereInline.IsEmpty));
        await node.StopAsync();

        Assert.DoesNotContain(true, store.WereInline);
    }

    private sealed class ObservedJournal(IJournalStore store) : IJournalStore
    {
        /// <summary>The table in which <c>wpaxos</c> stores the states of its keys.</summary>
        private const byte StateTable = 3;

        public ConcurrentQueue<bool> WereInline { get; } = new();

        public bool IsVolatile => store.IsVolatile;

        public IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default)
        {
            if (table == StateTable)
            {
                WereInline.Enqueue(InlineExecution.IsRunning);
            }

            return store.Read(table, from);
        }

        public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done) =>
            store.Commit(writes, done);

        public void Dispose() => store.Dispose();
    }
}
