using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.StateMachines;

/// <summary>Random commands while a snapshot is read: it is the state of the moment at which it began, and restores to it however it is cut.</summary>
public sealed class PartsPropertyTests
{
    private const int Runs = 60;

    /// <summary>Few names that meet often, many that fill blocks and let them split and join, values of all lengths.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void The_parts_of_a_store_are_its_snapshot_of_the_moment_whatever_is_executed_meanwhile()
    {
        for (var seed = 0; seed < Runs; seed++)
        {
            var random = new Random(seed);
            var keys = random.Next(3) == 0 ? 10 : 3_000;
            var store = new KeyValueStore(random.Next(3) == 0 ? 1 : KeyValueStore.DefaultMaxVersions);
            Run(store, random, keys, random.Next(keys * 3));
            for (var snapshot = 0; snapshot < 3; snapshot++)
            {
                var whole = store.Snapshot();
                using var parts = store.BeginSnapshot();
                var all = new List<byte[]>();
                for (var more = true; more && (snapshot != 1 || all.Count < 3);)
                {
                    var part = new WireWriter();
                    more = parts.Write(part, random.Next(1, 1 + (whole.Length / 5)));
                    all.Add(part.ToArray());
                    Run(store, random, keys, random.Next(keys / 3));
                }

                // The second one is left in the middle.
                Assert.True(snapshot == 1 ? whole.AsSpan().StartsWith(all.Join()) : whole.AsSpan().SequenceEqual(all.Join()), $"seed {seed}");
                Restores(store, whole, random);
            }
        }
    }

    [Fact]
    public void The_parts_of_a_state_with_its_sessions_are_its_snapshot_of_the_moment()
    {
        for (var seed = 0; seed < Runs; seed++)
        {
            var random = new Random(seed);
            var limits = new SessionLimits(MaxSessions: 20, MaxOutstanding: 50) { MaxSessionResultBytes = 2_000, MaxResultBytes = 8_000 };
            var state = new ReplicatedState(new KeyValueStore(), limits);
            var next = new long[30];
            Use(state, random, next, 300);
            var whole = state.Snapshot().ToArray();
            using var parts = state.BeginSnapshot();
            var all = new List<byte[]>();
            for (var more = true; more;)
            {
                var part = new WireWriter();
                more = parts.Write(part, random.Next(1, 1 + (whole.Length / 4)));
                all.Add(part.ToArray());
                Use(state, random, next, random.Next(40));
            }

            Assert.True(whole.AsSpan().SequenceEqual(all.Join()), $"seed {seed}");
            state.BeginRestore().Restore(whole.Cut(random, random.Next(1, whole.Length)));
            Assert.Equal(whole, state.Snapshot().ToArray());
        }
    }

    [Fact]
    public void Damaged_parts_are_refused_and_change_nothing()
    {
        var random = new Random(1);
        var state = new ReplicatedState(new KeyValueStore(), new SessionLimits());
        Use(state, random, new long[8], 60);
        var whole = state.Snapshot().ToArray();
        Use(state, random, new long[8], 5);
        var before = state.Snapshot().ToArray();
        for (var run = 0; run < 2_000; run++)
        {
            var damaged = (byte[])whole.Clone();
            damaged[random.Next(damaged.Length)] ^= (byte)(1 << random.Next(8));
            damaged = (run % 3) switch { 0 => whole[..random.Next(whole.Length)], 1 => [.. whole, .. whole[..random.Next(1, 9)]], _ => damaged };
            Assert.Throws<WireFormatException>(() => state.BeginRestore().Restore(damaged.Cut(random, random.Next(1, damaged.Length + 1))));
            Assert.True(before.AsSpan().SequenceEqual(state.Snapshot().Span), string.Create(CultureInfo.InvariantCulture, $"run {run}"));
        }
    }

    [Fact]
    public void There_is_one_snapshot_at_a_time()
    {
        var store = new KeyValueStore();
        using (store.BeginSnapshot())
        {
            Assert.Throws<InvalidOperationException>(() => store.BeginSnapshot());
        }

        store.BeginSnapshot().Dispose();
    }

    /// <summary>The bytes are counted right, and the store is as good as one that was never restored.</summary>
    private static void Restores(KeyValueStore store, byte[] whole, Random random)
    {
        var other = new KeyValueStore(store.MaxVersions);
        other.BeginRestore().Restore(whole.Cut(random, random.Next(1, whole.Length + 1)));
        Assert.Equal(whole, other.Snapshot());
        other.ReadSnapshot(store.Snapshot());
        Assert.Equal((store.ContentBytes, store.Count), (other.ContentBytes, other.Count));
    }

    private static void Run(KeyValueStore store, Random random, int keys, int commands)
    {
        for (; commands > 0; commands--)
        {
            var key = string.Create(CultureInfo.InvariantCulture, $"{random.Next(keys)}");
            var value = new byte[random.Next(200) == 0 ? random.Next(20_000) : random.Next(4) == 0 ? random.Next(600) : 7];
            store.Apply(random.Next(8) switch
            {
                0 or 1 or 2 => new Delete(key),
                3 => new Transact([new Set(key, value), new Delete("7"), new Set("8", value)]),
                _ => new Set(key, value),
            });
        }
    }

    private static void Use(ReplicatedState state, Random random, long[] next, int commands)
    {
        for (; commands > 0; commands--)
        {
            var session = random.Next(next.Length);
            var sequence = ++next[session];
            state.Run(Batches.Block((ulong)session + 1, Math.Max(1, sequence - random.Next(20)), (1, null), (sequence + 1, new Set($"{random.Next(9)}", new byte[random.Next(300)]))));
        }
    }
}
