using CsCheck;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Tests.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>PAXI_STORE_SEEDS asks for more seeds.</summary>
[Trait("Category", "medium")]
public sealed class RevisionsPropertyTests
{
    private const int MaxVersions = 3;

    private static readonly int Seeds = int.TryParse(Environment.GetEnvironmentVariable("PAXI_STORE_SEEDS"), out var seeds)
        ? seeds
        : 24;

    private static readonly EditKind[] Kinds =
    [
        EditKind.FlipBit, EditKind.FlipBit, EditKind.Truncate, EditKind.Insert, EditKind.SmallNumber,
        EditKind.HugeNumber,
    ];

    /// <summary>Half of them are in the first bytes, where the codes and counts are.</summary>
    private static readonly Gen<ByteEdit> Edits = Gen.OneOf(ByteEdit.Of(Kinds), ByteEdit.Within(40, Kinds));

    [Fact]
    [Trait("Category", "swarm")]
    public void A_store_and_its_restored_twin_do_what_the_model_does()
    {
        var faults = new HashSet<StoreFault>();
        for (var seed = 0; seed < Seeds; seed++)
        {
            Run(seed, faults);
        }

        Assert.Equal(Enum.GetValues<StoreFault>()
                .Except([StoreFault.NoOrder, StoreFault.NotBegun, StoreFault.TooLarge, StoreFault.Denied])
                .Except([StoreFault.NotANumber, StoreFault.Overflow]),
            faults.Order());
    }

    [Fact]
    public void Damaged_commands_are_refused_without_effect_or_are_other_commands()
    {
        var (refused, total) = (0, 0);
        Gen.Select(Gen.Int[0, 99_999], Edits.Array[1, 400]).ForAll(Seeds, sample =>
        {
            var (seed, edits) = sample;
            var (store, commands) = Filled(new Random(seed), 40);
            var target = seed % 4 == 0 ? new KeyValueStore() : store;
            for (var step = 0; step < edits.Length; step++, total++)
            {
                var command = commands.Next();
                var whole = command is Conditional && step % 2 == 0 ? StoreBodies.Mark(Stores.Body(command)) : Stores.Body(command);
                var (body, before) = (edits[step].Apply(whole), target.Snapshot());
                target.Conflicts(body, whole);
                Succeeds<InvalidCommandException>(() => target.ListObjects(body, []));
                var isDone = Succeeds<InvalidCommandException>(() => target.Execute(body, new WireWriter()));
                refused += isDone ? 0 : 1;
                Assert.True((isDone && !target.IsReadOnly(body)) || before.AsSpan().SequenceEqual(target.Snapshot()),
                    $"step {step} changed the store");
            }

            new KeyValueStore().ReadSnapshot(target.Snapshot());
        });

        Assert.InRange(refused, total * 50L / 200, total * 199L / 200);
    }

    [Fact]
    public void Damaged_snapshots_are_refused_without_effect_or_are_stores_that_work()
    {
        var (refused, total) = (0, 0);
        Gen.Select(Gen.Int[0, 99_999], Edits.Array[1, 120]).ForAll(Seeds, sample =>
        {
            var (seed, edits) = sample;
            total += edits.Length;
            var random = new Random(seed);
            var (store, commands) = Filled(random, 40);
            var snapshot = store.Snapshot();
            foreach (var edit in edits)
            {
                var other = new KeyValueStore();
                other.ReadSnapshot(snapshot);
                var parts = edit.Apply(snapshot).Cut(random, 4000);
                if (!Succeeds<WireFormatException>(() => other.BeginRestore().Restore(parts)))
                {
                    refused++;
                    Assert.True(snapshot.AsSpan().SequenceEqual(other.Snapshot()), $"{edit} changed the store");
                    continue;
                }

                for (var command = 0; command < 20; command++)
                {
                    other.Send(commands.Next());
                }
            }
        });

        Assert.InRange(refused, total * 10L / 60, total * 59L / 60);
    }

    /// <summary>A violation would stop every replica. The model lacks these commands, so results are ignored.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_mix_of_commands_restores_and_revision_bumps_violates_an_invariant(bool isPerObject)
    {
        var done = 0;
        Gen.Select(Gen.Int[0, 99_999], Edits.Array[300]).ForAll(Seeds, sample =>
        {
            var random = new Random(sample.Item1);
            var (store, commands) = Filled(random, 40);
            if (isPerObject)
            {
                (store = new KeyValueStore(MaxVersions)).OrderEachObject();
            }

            foreach (var edit in sample.Item2)
            {
                var body = isPerObject ? commands.ForObject(store) : Stores.Body(commands.WithMaintenance());
                body = random.Next(5) == 0 ? edit.Apply(body) : body;
                done += Succeeds<InvalidCommandException>(() => store.Execute(body, new WireWriter())) ? 1 : 0;
                if (isPerObject)
                {
                    var (key, state) = (new ObjectKey($"k{random.Next(8)}"), new WireWriter());
                    store.WriteObject(key, state);
                    store.ReadObject(key, random.Next(20) == 0 ? default : state.WrittenMemory);
                }
                else if (random.Next(50) == 0)
                {
                    store.ReadSnapshot(store.Snapshot());
                }
            }
        });

        Assert.InRange(done, Seeds * 100, Seeds * 290);
    }

    private static void Run(int seed, HashSet<StoreFault> faults)
    {
        var random = new Random(seed);
        var mostBytes = seed % 3 == 0 ? random.Next(200, 1500) : KeyValueStore.DefaultMaxContentBytes;
        var historyBytes = seed % 2 == 0 ? random.Next(6000) : StoreLimits.DefaultHistoryBytes;
        var model = new RevisionsModel(MaxVersions, mostBytes);
        var commands = new RandomCommands(random, model, random.Next(3, 40));
        var (store, twin) = (NewStore(), NewStore());
        var (begin, drawn, notification) = (random.Next(60), new HashSet<long>(), default(StoreNotification));
        store.StateChanged = told => notification = told;
        (ISnapshotParts Parts, byte[] Whole, WireWriter Read)? frozen = null;
        for (var step = 0; step < 500; step++)
        {
            if (step == begin)
            {
                model.Begin();
                store.Begin(historyBytes);
                twin.Begin(historyBytes);
            }

            var command = step < begin ? commands.Plain() : commands.Next();
            var reply = store.Send(command);
            var id = command is GrantLease { Id: 0 } && reply.Store is LeaseResult lease ? lease.Id : 0;
            Assert.True(id == 0 || (id > 0 && drawn.Add(id)));
            var expected = Stores.Show(model.Execute(command, id));
            var found = Stores.Show(reply.Store is StoreStatus status ? reply with { Store = status with { Bytes = 0 } } : reply);
            if (expected != found || Stores.Show(reply) != Stores.Show(twin.Send(command)))
            {
                Assert.Fail($"seed {seed}, step {step}: {Stores.Show(command)}\nthe model: {expected}\nthe store: {found}");
            }

            faults.UnionWith(reply.Store is StoreRefusal refusal ? [refusal.Fault] : []);
            Assert.Equal(
                (model.Revision, model.LastTick, model.Leases.Count),
                (notification.Revision, notification.LastTick, notification.Leases));
            Assert.Equal(model.Bytes, store.ContentBytes);
            FollowCompaction(store, model, historyBytes);
            if (frozen is var (parts, whole, read) && !parts.Write(read, random.Next(1, read.Length + 30)))
            {
                parts.Dispose();
                frozen = null;
                Assert.True(whole.AsSpan().SequenceEqual(read.WrittenSpan),
                    $"seed {seed}, step {step}: the parts are not the snapshot");
            }
            else if (frozen is null && random.Next(8) == 0)
            {
                frozen = (store.BeginSnapshot(), store.Snapshot(), new WireWriter());
                Assert.True(frozen.Value.Whole.AsSpan().SequenceEqual(twin.Snapshot()),
                    $"seed {seed}, step {step}: the twin differs");
                twin = NewStore();
                twin.BeginRestore().Restore(frozen.Value.Whole.Cut(random, random.Next(2) == 0 ? 9 : 3000));
            }
        }

        KeyValueStore NewStore() => new(MaxVersions) { MaxContentBytes = mostBytes };
    }

    /// <summary>The model does not count the bytes of the history; it is told where a short one begins.</summary>
    private static void FollowCompaction(KeyValueStore store, RevisionsModel model, long historyBytes)
    {
        var status = store.Do<StoreStatus>(new GetStoreStatus());
        Assert.InRange(status.Bytes - model.Bytes, 0, historyBytes);
        Assert.InRange(status.OldestRevision, model.Oldest, historyBytes < StoreLimits.DefaultHistoryBytes
            ? model.Revision + 1
            : model.Oldest);
        model.Oldest = status.OldestRevision;
    }

    private static (KeyValueStore Store, RandomCommands Commands) Filled(Random random, int steps)
    {
        var (store, model) = (Stores.Begun(3000), new RevisionsModel(KeyValueStore.DefaultMaxVersions, long.MaxValue));
        model.Begin();
        var commands = new RandomCommands(random, model, 8);
        for (var step = 0; step < steps; step++)
        {
            var command = commands.Next();
            model.Execute(command, (store.Send(command).Store as LeaseResult)?.Id ?? 0);
        }

        return (store, commands);
    }

    private static bool Succeeds<T>(Action action)
        where T : Exception
    {
        try
        {
            action();
            return true;
        }
        catch (T)
        {
            return false;
        }
    }
}
