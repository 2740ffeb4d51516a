using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;
using StoreClient = Paxi.Actors.Store.StoreClient;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The real lock, with the real client actor, over links of 10 ms in virtual time.</summary>
[Trait("Category", "medium")]
public sealed class LockRoundTests
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public async Task An_uncontended_lock_and_its_release_each_take_as_long_as_one_write(string algorithm)
    {
        var delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(10));
        using var store = new StoreCluster(
            algorithm, new ClusterOptions { Network = new NetworkOptions { Delay = delay } });
        store.Do<PutResult>(new Put("key", default));
        var began = store.Now;
        store.Do<PutResult>(new Put("key", default));
        var write = store.Now - began;
        store.Advance(1);

        var (sent, replies) = (new List<Command>(), new List<Task>());
        var client = new StoreClient(Send, TimeProvider.System);
        var options = new LockOptions { TimeToLive = TimeSpan.FromHours(1) };
        (began, var slot) = (store.Now, store.Slot());
        var acquiring = HeldLock.AcquireAsync(client, "job", options, default);
        Assert.InRange(RunUntilAnswered() - began, 0, write * 1.1);
        Assert.Equal(slot + 1, store.Slot());

        // The world stands still meanwhile, so the call ends only if it needs no further command.
        var held = await acquiring.WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal([typeof(GrantLease), typeof(Conditional)], sent.Select(static command => command.GetType()));

        began = store.Now;
        var releasing = held.DisposeAsync().AsTask();
        Assert.InRange(RunUntilAnswered() - began, 0, write * 1.1);
        await releasing.WaitAsync(TimeSpan.FromSeconds(60));
        client.Close();

        Task<Reply> Send(Command command, CancellationToken cancellation)
        {
            var reply = new TaskCompletionSource<Reply>(TaskCreationOptions.RunContinuationsAsynchronously);

            // The holder watches its key from another thread, which must not touch the world.
            if (command is not ReadChanges)
            {
                sent.Add(command);
                replies.Add(reply.Task);
                store.Client.Send(command, reply.SetResult);

                // A live client actor may run between two calls.
                store.Advance(0);
            }

            return reply.Task;
        }

        double RunUntilAnswered()
        {
            store.Cluster.World.Run(
                () => replies.TrueForAll(static reply => reply.IsCompleted), TimeSpan.FromSeconds(5));
            return store.Now;
        }
    }
}
