using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Simulates the creation of a cluster by a restore. StagedState.cs has the rules.</summary>
[Trait("Category", "medium")]
public sealed class InitialStateTests
{
    private const int ValueBytes = 200_000;

    private static readonly string[] s_keys = ["a", "b", "local/c", "z"];

    public enum Stage
    {
        Uploading,
        Staged,
        Copying,
        Decided,
        Installing,
    }

    public static TheoryData<string> Deployed => ["paxos", "raft", "wpaxos"];

    /// <summary>The command always dies, together with no founder, the one that is at that stage, or all.</summary>
    [Theory]
    [InlineData("paxos", Stage.Uploading)]
    [InlineData("paxos", Stage.Staged)]
    [InlineData("paxos", Stage.Copying)]
    [InlineData("paxos", Stage.Decided)]
    [InlineData("paxos", Stage.Installing)]
    [InlineData("raft", Stage.Decided)]
    [InlineData("raft", Stage.Installing)]
    [InlineData("wpaxos", Stage.Copying)]
    [InlineData("wpaxos", Stage.Decided)]
    [InlineData("wpaxos", Stage.Installing)]
    public void A_restore_that_is_killed_leaves_all_keys_or_no_cluster(string protocol, Stage stage)
    {
        var watched = stage == Stage.Copying ? 1 : 0;
        foreach (var victims in (int[][])[[], [watched], [0, 1, 2]])
        {
            using var founders = new Founders(protocol);
            var store = founders.Cluster.Node(founders.Ids[watched]).Store;
            var command = founders.Begin(0, founders.Build("file", "first", stage == Stage.Installing ? 24 : 0));
            founders.Cluster.World.Run(() => IsAt(stage, store), TimeSpan.FromSeconds(10));
            Assert.True(IsAt(stage, store));
            command.Stop();
            founders.Restart(victims);
            founders.Run(TimeSpan.FromSeconds(5));

            var hasCluster = founders.Started.Count > 0;
            Assert.True(stage == Stage.Copying || hasCluster == (stage >= Stage.Decided));
            if (hasCluster)
            {
                Assert.Equal("first", founders.AssertOneValue());
            }

            var answer = founders.Restore(0, founders.Build("file", "second"));

            Assert.Equal(Founders.SourceOf("file"), answer.Source);
            Assert.Equal(stage >= Stage.Copying ? "first" : "second", founders.AssertOneValue());
        }
    }

    [Fact]
    public void The_earlier_of_two_uploads_to_one_founder_is_refused()
    {
        foreach (var delay in (int[])[0, 1])
        {
            using var founders = new Founders("paxos");
            var (one, two) = (founders.Build("one", "one", fillers: 8), founders.Build("two", "two", fillers: 8));
            var store = founders.Cluster.Node(founders.Ids[0]).Store;
            var earlier = founders.Begin(0, one);
            founders.Cluster.World.Run(
                () => InitialStateJournal.ReadParts(store).Count() >= delay, TimeSpan.FromSeconds(1));

            var answer = founders.Restore(0, two);

            Assert.Equal(BootstrapState.Refused, earlier.Last!.State);
            Assert.StartsWith("another restore has begun", earlier.Last.Text, StringComparison.Ordinal);
            Assert.Equal((Founders.SourceOf("two"), "two"), (answer.Source, founders.AssertOneValue()));
        }
    }

    [Fact]
    public void A_founder_that_has_voted_for_keys_reports_that_the_cluster_may_exist()
    {
        using var founders = new Founders("paxos");
        var parts = founders.Build("file");
        founders.Cluster.Network.Loses = sent => AsksForPart(sent, founders.Ids[2]);
        var command = founders.Begin(0, parts);
        founders.Run(TimeSpan.FromSeconds(1));
        command.Stop();
        founders.Cluster.Node(founders.Ids[2]).Crash();
        founders.Restart([0]);
        founders.Run(TimeSpan.FromSeconds(1));

        var answer = founders.Ask(0, new BootstrapRequest { Restores = true, State = parts[0].State });

        Assert.Equal(BootstrapState.Pending, answer.State);
    }

    [Fact]
    public void A_founder_that_is_copying_keys_reports_that_the_cluster_may_exist()
    {
        using var founders = new Founders("paxos");
        var slow = founders.Ids[1];
        founders.Cluster.Network.Loses = sent => AsksForPart(sent, slow);
        var parts = founders.Build("one", "one");
        founders.Begin(0, parts);
        founders.Run(TimeSpan.FromSeconds(2));

        var request = new BootstrapRequest { Restores = true, State = parts[0].State };
        Assert.Equal(BootstrapState.Pending, founders.Ask(1, request).State);
        Assert.Equal(BootstrapState.Pending, founders.Ask(1, parts[0]).State);
    }

    /// <summary>Every second request for a part is lost, so the copy takes about half a minute.</summary>
    [Fact]
    public void A_proposer_finishes_a_slow_copy_of_an_earlier_restore()
    {
        using var founders = new Founders("paxos");
        var (network, slow) = (founders.Cluster.Network, founders.Ids[1]);
        network.Loses = sent => AsksForPart(sent, slow);
        var command = founders.Begin(0, founders.Build("one", "one", fillers: 12));
        founders.Run(TimeSpan.FromSeconds(2));
        command.Stop();
        founders.Restart([0, 1, 2]);
        var requests = 0;
        network.Loses = sent => AsksForPart(sent, slow) && requests++ % 2 == 0;

        var answer = founders.Restore(1, founders.Build("two", "two"));

        Assert.Equal((Founders.SourceOf("one"), "one"), (answer.Source, founders.AssertOneValue()));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public void The_history_begins_after_the_restored_keys(string protocol)
    {
        using var founders = new Founders(protocol);
        var parts = founders.Build("file");
        founders.Restore(0, parts);
        founders.Run(TimeSpan.FromSeconds(2));
        var client = founders.Cluster.AddClient([founders.Ids[1]]);

        var scan = (ScanResult)client.Execute(new Scan(KeyRange.All) { KeysOnly = true }).Store!;
        var written = scan.Entries.Max(static entry => entry.ModRevision);

        Assert.InRange(parts[0].State.Length, s_keys.Length * ValueBytes, s_keys.Length * (ValueBytes + 100));
        Assert.True(ReadFrom(written).Store is StoreRefusal { Fault: StoreFault.Compacted });
        Assert.Equal(Outcome.Done, ReadFrom(scan.Revision + 1).Outcome);

        Reply ReadFrom(long revision) => client.Execute(new ReadChanges([KeyRange.All], revision));
    }

    /// <summary>The crashes are at evenly spaced times from the first part to the start of the roles.</summary>
    [Theory]
    [MemberData(nameof(Deployed))]
    public void A_restore_can_be_repeated_after_a_crash_at_any_point(string protocol)
    {
        const int Points = 8;
        TimeSpan duration;
        using (var timed = new Founders(protocol))
        {
            var start = timed.Cluster.World.Now;
            timed.Begin(0, timed.Build("file"));
            timed.Cluster.World.Run(() => timed.Started.Count == 3, TimeSpan.FromSeconds(10));
            duration = timed.Cluster.World.Now - start;
        }

        var firstAttemptWon = new HashSet<bool>();
        for (var point = 0; point <= Points; point++)
        {
            using var founders = new Founders(protocol);
            var command = founders.Begin(0, founders.Build("file", value: "first"));
            founders.Run(duration * point / Points);
            command.Stop();
            founders.Restart((point % 3) switch { 0 => [0, 1, 2], 1 => [0], _ => [1] });

            var answer = founders.Restore(point % 2, founders.Build("file", value: "second"));

            Assert.Equal(Founders.SourceOf("file"), answer.Source);
            firstAttemptWon.Add(founders.AssertOneValue() == "first");
        }

        Assert.Equal([false, true], firstAttemptWon.Order());
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public void Concurrent_restores_of_two_files_create_the_cluster_from_one(string protocol)
    {
        foreach (var delay in (int[])[0, 2, 10])
        {
            using var founders = new Founders(protocol);
            founders.Begin(0, founders.Build("one", value: "one"));
            founders.Run(TimeSpan.FromMilliseconds(delay));

            var answer = founders.Restore(1, founders.Build("two", value: "two"));

            Assert.Equal(Founders.SourceOf(founders.AssertOneValue()!), answer.Source);
        }
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public void A_plain_bootstrap_discards_a_staged_state(string protocol)
    {
        using var founders = new Founders(protocol);
        var store = founders.Cluster.Node(founders.Ids[0]).Store;
        founders.Build("file").ForEach(part => founders.Ask(0, part));
        Assert.NotNull(InitialStateJournal.Read(store).State);

        founders.Ask(0, BootstrapRequest.Instance);
        founders.Run(TimeSpan.FromSeconds(2));

        Assert.Null(founders.AssertOneValue());
        Assert.Null(InitialStateJournal.Read(store).State);
    }

    [Fact]
    public async Task A_timeout_while_a_founder_installs_the_keys_is_an_unknown_outcome()
    {
        var outcome = await BootstrapCall.RunAsync(
            static () => Task.FromResult(new BootstrapAnswer(BootstrapState.Pending, "1.1 is installing the keys")),
            TimeSpan.Zero, CancellationToken.None);

        Assert.Equal((true, false), (outcome.MayExist, outcome.HasProposed));
        Assert.StartsWith("it is unknown", outcome.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void A_damaged_upload_is_refused_and_creates_no_cluster()
    {
        using var founders = new Founders("paxos");
        var parts = founders.Build("file");
        parts[0].Bytes[9] ^= 1;

        var answers = parts.Select(part => founders.Ask(0, part)).ToList();
        var request = new BootstrapRequest { Restores = true, State = parts[0].State };

        Assert.Equal(BootstrapState.Refused, answers[^1].State);
        Assert.Equal(BootstrapState.NeedsPart, founders.Ask(0, request).State);
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public void No_cluster_exists_while_a_founder_lacks_a_part(string protocol)
    {
        using var founders = new Founders(protocol);
        founders.Cluster.Network.Loses = static sent =>
            sent is Envelope envelope && envelope.Messages.OfType<InitialPart>().Any(static part => part.Number == 1);
        founders.Begin(0, founders.Build("file"));
        founders.Run(TimeSpan.FromSeconds(20));
        Assert.Empty(founders.Started);

        founders.Cluster.Network.Loses = null;
        founders.Run(TimeSpan.FromSeconds(20));

        Assert.Equal("v", founders.AssertOneValue());
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public void A_founder_that_misses_the_first_epoch_and_a_later_joiner_get_all_keys(string protocol)
    {
        using var founders = new Founders(protocol);
        var (cluster, late) = (founders.Cluster, founders.Cluster.Node(founders.Ids[2]));
        founders.Begin(0, founders.Build("file"));
        cluster.World.Run(() => founders.Started.Count > 0, TimeSpan.FromSeconds(10));
        Assert.Null(EpochJournal.Find(late.Store));
        late.Crash();
        cluster.StartSpares();
        founders.Run(TimeSpan.FromSeconds(5));
        var answers = cluster.ChangeMembers(founders.Ids[0], cluster.Spares, []);
        founders.Run(TimeSpan.FromSeconds(20));
        Assert.Null(Assert.Single(answers).Error);

        late.Start();
        founders.Run(TimeSpan.FromSeconds(10));

        Assert.NotNull(InitialStateJournal.Read(late.Store).Decided);
        Assert.Equal("v", founders.AssertOneValue());
    }

    [Fact]
    public void Restored_keys_exist_for_every_zone_under_placement_rules_and_range_promises()
    {
        using var founders = new Founders("wpaxos", """placement = [{ prefix = "local/", zones = [3], fz = 0 }]""");
        founders.Restore(0, founders.Build("file"));
        founders.Run(TimeSpan.FromSeconds(2));
        var client = founders.Cluster.AddClient([founders.Ids[2]]);
        for (var number = 0; number < 200; number++)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set($"local/{number}", "new")).Outcome);
        }

        var created = client.Execute(new CompareAndSet("local/c", (ReadOnlyMemory<byte>?)null, "new"u8.ToArray()));

        Assert.Equal((Outcome.Done, false), (created.Outcome, created.Swapped));
        Assert.Equal("v", founders.AssertOneValue());
    }

    [Fact]
    public void The_stored_formats_keep_their_bytes()
    {
        var state = new InitialState(StateLayout.Objects, 8, new('a', 64), new('b', 64), 1, 2, 3, 4, 5);
        var first = new Epoch(1, [new ReplicaId(1, 1)]) { Level = 8, InitialState = state };
        var described = $"0208{state.Hash}{state.Source}0102030405";
        var epoch = $"010004{described}08{new string('0', 16)}000000000000000000010100010000";

        Assert.Equal($"0100{described}", Convert.ToHexStringLower(InitialStateJournal.Staged(state).Value.Span));
        Assert.Equal($"0101{epoch}", Convert.ToHexStringLower(InitialStateJournal.Decided(first).Value.Span));
        var reader = new WireReader(Convert.FromHexString(epoch));
        Assert.Equal(first, Epoch.Read(ref reader));
    }

    private static bool AsksForPart(object sent, ReplicaId from) =>
        sent is Envelope envelope && envelope.Messages.OfType<InitialPartRequest>().Any(one => one.From == from);

    private static bool IsAt(Stage stage, IJournalStore store)
    {
        var (state, decided) = InitialStateJournal.Read(store);
        var firstPart = InitialStateJournal.ReadParts(store).Select(static part => part.Number).FirstOrDefault(-1);
        return stage switch
        {
            Stage.Uploading or Stage.Copying => state is null && firstPart == 0,
            Stage.Staged => state is not null && decided is null,
            Stage.Decided => decided is not null && firstPart == 0,
            _ => decided is not null && firstPart > 0,
        };
    }

    /// <summary>Three empty replicas. The simulator's checks do not know restored keys, so they are off.</summary>
    private sealed class Founders : IDisposable
    {
        public Founders(string protocol, string settings = "")
        {
            Cluster = new(ProtocolList.Find(protocol), new ClusterOptions
            {
                Zones = 3,
                Nodes = 1,
                SpareZones = 1,
                IsNew = true,
                AwaitsBootstrap = true,
                Settings = protocol == "wpaxos" ? $"grid.fz = 1\n{settings}" : settings,
            })
            {
                Tolerates = Tolerated.Everything,
            };
            Cluster.EpochBegan += (replica, _) => Started.Add(replica);
            Cluster.Start();
            Run(TimeSpan.FromSeconds(1));
        }

        public SimulatedCluster Cluster { get; }

        public ReplicaId[] Ids => [.. Cluster.Replicas];

        public HashSet<ReplicaId> Started { get; } = [];

        public static string SourceOf(string file) => Convert.ToHexStringLower(
            System.Security.Cryptography.SHA256.HashData(System.Text.Encoding.UTF8.GetBytes(file)));

        /// <summary>The values are so long that the state has several parts.</summary>
        /// <param name="fillers">How many more keys it has. With 24, the installation takes two commits.</param>
        public List<UploadPart> Build(string file, string value = "v", int fillers = 0)
        {
            var layout = IInstallsState.Of(Cluster.Protocol)!.Layout;
            var machine = new ExecutionLedger(static () => new KeyValueStore()).Create(Ids[0]);
            var store = new InitialStore(layout!.Value, machine, Cluster.Settings, new RaiseFloors(0, 0));
            Assert.All(
                s_keys.Concat(Enumerable.Range(0, fillers).Select(static number => $"filler/{number}")),
                key => Assert.Null(store.Execute(new Set(key, value.PadRight(ValueBytes))).Error));
            List<byte[]> parts = [];
            var state = store.Export(SourceOf(file), quotaBytes: 0, part => parts.Add(part.ToArray()));
            Assert.True(parts.Count > 1);
            return [.. parts.Select((bytes, number) => new UploadPart(state, number, bytes))];
        }

        public RunningCommand Begin(int founder, List<UploadPart> parts) => new(Cluster, Ids[founder], parts);

        public BootstrapAnswer Restore(int founder, List<UploadPart> parts)
        {
            var command = Begin(founder, parts);
            Cluster.World.Run(() => command.Last?.State == BootstrapState.Exists, TimeSpan.FromSeconds(60));
            Assert.True(command.Last?.State == BootstrapState.Exists, command.Last?.Text);
            return command.Last!;
        }

        public BootstrapAnswer Ask(int founder, object request)
        {
            BootstrapAnswer? answer = null;
            Cluster.Tell(Ids[founder], request, reply => answer = (BootstrapAnswer)reply);
            Cluster.World.Run(() => answer is not null, TimeSpan.FromSeconds(1));
            return answer!;
        }

        public void Run(TimeSpan time)
        {
            Cluster.World.Advance(time);
            Cluster.World.ThrowIfFailed();
        }

        public void Restart(int[] founders)
        {
            Array.ForEach(founders, founder => Cluster.Node(Ids[founder]).Crash());
            Array.ForEach(founders, founder => Cluster.Node(Ids[founder]).Start());
            Cluster.World.Settle();
        }

        /// <returns>The value that every key has at every voter, both locally and through the log.</returns>
        public string? AssertOneValue()
        {
            Run(TimeSpan.FromSeconds(5));
            var values = new HashSet<string?>();
            foreach (var voter in Cluster.Epochs.Newest.Voters)
            {
                Assert.Empty(InitialStateJournal.ReadParts(Cluster.Node(voter).Store));
                var client = Cluster.AddClient([voter]);
                foreach (var mode in (ReadMode[])[ReadMode.Any, ReadMode.Log])
                {
                    foreach (var key in s_keys)
                    {
                        var reply = client.Execute(new Get(key) { Mode = mode }, TimeSpan.FromSeconds(20));
                        Assert.True(reply.Outcome == Outcome.Done, $"{voter}, {key}: {reply.Error}");
                        values.Add(reply.Text?.TrimEnd());
                    }
                }

                Assert.Equal(Outcome.Done, client.Execute(new Set("later", "v"), TimeSpan.FromSeconds(20)).Outcome);
            }

            Cluster.World.ThrowIfFailed();
            return Assert.Single(values);
        }

        public void Dispose() => Cluster.Dispose();
    }

    /// <summary>Sends the requests of <c>paxi restore</c>.</summary>
    private sealed class RunningCommand
    {
        private readonly SimulatedCluster _cluster;
        private readonly ReplicaId _founder;
        private readonly List<UploadPart> _parts;
        private bool _isStopped;

        public RunningCommand(SimulatedCluster cluster, ReplicaId founder, List<UploadPart> parts)
        {
            (_cluster, _founder, _parts) = (cluster, founder, parts);
            Request();
        }

        public BootstrapAnswer? Last { get; private set; }

        public void Stop() => _isStopped = true;

        private void Request() => Send(new BootstrapRequest { Restores = true, State = _parts[0].State });

        private void Send(object request)
        {
            if (!_isStopped)
            {
                _cluster.Tell(_founder, request, reply => Continue((BootstrapAnswer)reply));
            }
        }

        private void Continue(BootstrapAnswer answer)
        {
            Last = answer;
            if (answer.State == BootstrapState.NeedsPart)
            {
                Send(_parts[(int)answer.NextPart]);
            }
            else if (answer.State is not (BootstrapState.Exists or BootstrapState.Refused))
            {
                var isStored = answer.Text.EndsWith("has stored the keys", StringComparison.Ordinal);
                _cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(isStored ? 1 : 100), Request);
            }
        }
    }
}
