using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Stamps;
using Xunit;

namespace Paxi.Actors.Tests.Links;

/// <summary>Replica 1.1 chooses the address of 1.2, whose old machines are never cleaned up.</summary>
public sealed class PeerAddressesTests
{
    private const ulong Cluster = 5;
    private const int TimeoutSeconds = 3;

    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ReplicaId s_peer = new(1, 2);

    private readonly List<Machine> _machines = [];
    private PeerAddresses _addresses = null!;
    private Address _address;
    private Machine _voter;
    private Epoch _epoch = null!;
    private JournalPosition? _known;
    private TimeSpan _now;
    private ulong _nonce;

    public PeerAddressesTests()
    {
        _voter = Add(new JournalLineage(1, 0, [], 0));
        _address = _voter.Address;
        Restart();
        List(_voter);
        Hear(_voter);
    }

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 40)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Only_the_listed_journal_gets_the_traffic_in_a_random_history(int seed)
    {
        var random = new Random(seed);
        for (var step = 0; step < 200; step++)
        {
            Change(random);
            Assert.Equal(_voter.Address, _address);
            Pass(seconds: random.Next(2 * TimeoutSeconds), voterRuns: random.Next(3) > 0);
            Assert.Equal(_voter.Address, _address);
        }

        Assert.True(_machines.Count > 20);
    }

    [Fact]
    public void An_empty_journal_waits_until_the_listed_one_is_silent_also_after_a_restart()
    {
        var empty = Add(new JournalLineage(2, 0, [], 0));
        Restart();
        Assert.Equal(SenderProcess.Other, Hear(empty));
        Assert.Empty(_addresses.Duplicates(_now));
        Pass(seconds: 5, voterRuns: true);
        Assert.Equal(SenderProcess.Other, Hear(empty));
        Assert.Equal([(s_peer, empty.Address)], _addresses.Duplicates(_now));

        _now += TimeSpan.FromSeconds(TimeoutSeconds + 1);
        Assert.Equal(SenderProcess.Peer, Hear(empty));
        Assert.Equal(empty.Address, _address);
        Assert.Empty(_addresses.Duplicates(_now));

        Assert.Equal(SenderProcess.Peer, Hear(_voter));
        Assert.Equal(_voter.Address, _address);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_copy_gets_the_traffic_only_when_the_original_is_silent(bool hasRestarted)
    {
        var copy = Add(_voter.Lineage);
        if (hasRestarted)
        {
            Restart();
        }

        Assert.Equal(SenderProcess.Other, Hear(copy));

        // The last envelope of the original is late.
        _now += TimeSpan.FromSeconds(1);
        Hear(_voter);
        _now += TimeSpan.FromSeconds(TimeoutSeconds + 1);
        Assert.Equal(SenderProcess.Peer, Hear(copy));
        Assert.Empty(_addresses.Duplicates(_now));
    }

    [Fact]
    public void A_copy_that_has_run_beside_the_original_is_refused_until_it_restarts()
    {
        var (copy, another) = (Add(_voter.Lineage), Add(_voter.Lineage));
        for (var second = 0; second < 2 * TimeoutSeconds; second++)
        {
            _now += TimeSpan.FromSeconds(1);
            Hear(_voter);
            Assert.Equal(SenderProcess.Other, Hear(copy));
            Assert.Equal(SenderProcess.Other, Hear(another));
        }

        Assert.Equal([(s_peer, copy.Address)], _addresses.Duplicates(_now));
        _now += TimeSpan.FromMinutes(1);
        Assert.Equal(SenderProcess.Other, Hear(copy));

        copy.Lineage = copy.Lineage.Start(++_nonce);
        Assert.Equal(SenderProcess.Peer, Hear(copy));
    }

    [Fact]
    public void A_journal_counts_as_voting_only_while_the_epoch_lists_it()
    {
        var stamp = new EnvelopeStamp(Cluster, StampFlags.None, _voter.Lineage, null, []);
        Assert.Equal(PeerJournal.Voting, _addresses.JournalOf(s_peer, stamp, epoch: 0, _now));

        List(null);
        Assert.Equal(PeerJournal.Unknown, _addresses.JournalOf(s_peer, stamp, epoch: 0, _now));

        List(Add(new JournalLineage(2, 0, [], 0)));
        Assert.Equal(PeerJournal.Wrong, _addresses.JournalOf(s_peer, stamp, epoch: 0, _now));
    }

    [Fact]
    public void A_replica_that_has_missed_a_replacement_follows_the_newer_epoch()
    {
        var next = Add(new JournalLineage(2, 0, [], 0));
        next.Epoch = _epoch.Number + 4;

        Assert.Equal(SenderProcess.Peer, Hear(next));
        Assert.Equal(next.Address, _address);
    }

    [Fact]
    public void A_replaced_machine_is_named_until_it_has_stopped()
    {
        var old = _voter;
        Replace();

        Assert.Equal(SenderProcess.Replaced, Hear(old));
        Assert.Equal(SenderProcess.Other, _addresses.Check(s_peer, old.Address, stamp: null, old.Epoch, _now));
        Assert.Equal([(s_peer, old.Address)], _addresses.Duplicates(_now));
        Assert.Empty(_addresses.Duplicates(_now + TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public void A_probe_moves_nothing_because_the_move_may_be_abandoned()
    {
        var copy = Add(_voter.Lineage);
        _now += TimeSpan.FromMinutes(1);
        var probe = new EnvelopeStamp(Cluster, StampFlags.IsMoving, copy.Lineage with { Journal = 0 }, null, []);

        Assert.Equal(SenderProcess.Other, _addresses.Check(s_peer, copy.Address, probe, epoch: 0, _now));
        Assert.Equal(_voter.Address, _address);
        Pass(seconds: 1, voterRuns: true);
        Assert.Empty(_addresses.Duplicates(_now));
    }

    [Fact]
    public void A_silent_replica_gets_no_traffic_while_another_one_runs_at_its_address()
    {
        var removed = new ReplicaId(1, 4);
        Assert.True(_addresses.IsDisplaced(removed, _now));
        Assert.False(_addresses.IsDisplaced(s_peer, _now));

        Pass(seconds: TimeoutSeconds + 1, voterRuns: false);
        Assert.False(_addresses.IsDisplaced(removed, _now));
        Assert.False(_addresses.IsDisplaced(s_peer, _now));
    }

    private void Change(Random random)
    {
        var any = _machines[random.Next(_machines.Count)];
        switch (random.Next(7))
        {
            case 0:
                Replace();
                break;
            case 1:
                // A move completes only when this replica has recorded it.
                _now += TimeSpan.FromSeconds(TimeoutSeconds + 1);
                _voter = Add(_voter.Lineage);
                _voter.Epoch = _epoch.Number;
                Hear(_voter);
                break;
            case 2:
                any.Lineage = any.Lineage.Start(++_nonce);
                any.Runs = true;
                Hear(any);
                break;
            case 3:
                any.Runs = !any.Runs;
                break;
            case 4:
                Restart();
                break;
            case 5:
                _addresses.Suggest(s_peer, any.Address);
                break;
            default:
                any.IsLoading = !any.IsLoading;
                break;
        }
    }

    /// <summary>The old machine is silent while the new one is removed and added.</summary>
    private void Replace()
    {
        _now += TimeSpan.FromSeconds(TimeoutSeconds + 1);
        _voter = Add(new JournalLineage((ulong)_machines.Count + 1, 0, [], 0));
        Hear(_voter);
        List(null);
        Hear(_voter);
        List(_voter);
        Hear(_voter);
    }

    private void Pass(int seconds, bool voterRuns)
    {
        for (; seconds > 0; seconds--)
        {
            _now += TimeSpan.FromSeconds(1);
            foreach (var machine in _machines.Where(machine => machine == _voter ? voterRuns : machine.Runs))
            {
                machine.Lineage = machine.Lineage with { Commits = machine.Lineage.Commits + 1 };
                var origin = Hear(machine);
                Assert.True((origin == SenderProcess.Peer) == (machine == _voter), $"{machine.Address}");
            }
        }
    }

    /// <summary>Records the position of the listed journal, as the guard does.</summary>
    private SenderProcess Hear(Machine machine)
    {
        var stamp = new EnvelopeStamp(machine.Epoch > 0 ? Cluster : 0, StampFlags.None, machine.Lineage, null, []);
        var origin = _addresses.Check(s_peer, machine.Address, stamp, machine.IsLoading ? 0 : machine.Epoch, _now);
        if (origin == SenderProcess.Peer && !stamp.IsOfOldCopy(_known)
            && stamp.Lineage.Journal == _epoch.Identity!.JournalOf(s_peer))
        {
            _known = stamp.Lineage.Position;
        }

        return origin;
    }

    private Machine Add(JournalLineage lineage)
    {
        _machines.Add(new Machine(new Address("akka.tcp", "paxi", $"host{_machines.Count}", 4211))
        {
            Lineage = lineage.Start(++_nonce),
        });
        return _machines[^1];
    }

    private void List(Machine? machine)
    {
        var identity = new DeploymentIdentity(Cluster, 1, []);
        _epoch = new Epoch((_epoch?.Number ?? 0) + 2, machine is null ? [s_self] : [s_self, s_peer])
        {
            Identity = machine is null ? identity : identity.With(s_peer, machine.Lineage.Journal),
        };
        _voter.Epoch = _epoch.Number;
        _addresses.SetEpoch(_epoch, TimeSpan.FromSeconds(TimeoutSeconds), _now);
    }

    /// <summary>Only the address, the epoch and the position are saved. The file has the first address.</summary>
    private void Restart()
    {
        _addresses = new PeerAddresses(_ => _address, (_, address) => _address = address, _ => _known);
        _addresses.SetEpoch(_epoch, TimeSpan.FromSeconds(TimeoutSeconds), _now);
        _addresses.Suggest(s_peer, _machines[0].Address);
    }

    private sealed record Machine(Address Address)
    {
        public required JournalLineage Lineage { get; set; }

        /// <summary>The newest epoch in its journal; 0 for none.</summary>
        public long Epoch { get; set; }

        public bool Runs { get; set; }

        /// <summary>Whether its roles have not started, so that its envelopes have no epoch.</summary>
        public bool IsLoading { get; set; }
    }
}
