using System.Collections.Immutable;
using System.Text;
using Akka.Configuration;
using CsCheck;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Epochs;

public sealed class PlacementRuleTests
{
    private static readonly ImmutableArray<ReplicaId> s_voters = [new(1, 1), new(2, 1), new(3, 1)];
    private static readonly Gen<string> s_keys = Property.Text(["a", "b", "\uff21", "😀"], 1, 3);

    private static readonly Gen<Placement> s_placements =
        from zoneFaults in Gen.Int[0, 2]
        from rules in Gen.Select(s_keys, Gen.UShort[1, 3], static (key, zone) => new PlacementRule(key, [zone], 0))
            .Array[0, 8]
        select new Placement(zoneFaults, null, rules.DistinctBy(static rule => rule.Prefix));

    private static readonly Gen<Epoch> s_jointEpochs = Gen.Select(s_placements, s_placements,
        static (old, @new) => EpochOf(old).ToJoint(s_voters) with { Placement = @new });

    [Fact]
    public void A_key_has_the_voters_of_its_longest_old_and_new_prefix() =>
        Gen.Select(s_jointEpochs, s_keys).ForAll(300, static sample =>
        {
            var (epoch, key) = sample;
            var group = QuorumsOf(epoch).Of(new ObjectKey(key));
            Assert.Equal(Voters(epoch.PlacementBefore!), group.OldVoters);
            Assert.Equal(Voters(epoch.Placement!), group.NewVoters);

            VoteSet Voters(Placement placement) => placement.Rules
                .Where(rule => key.StartsWith(rule.Prefix, StringComparison.Ordinal))
                .MaxBy(static rule => rule.Prefix.Length) is { Zones: [var zone] }
                ? VoteSet.Empty.With(zone - 1)
                : VoteSet.All(3);
        });

    [Fact]
    public void A_quorum_for_a_range_is_one_for_each_key_in_it() =>
        Gen.Select(s_placements, s_keys.Array[12], Gen.ULong[0, 7]).ForAll(500, static sample =>
        {
            var (placement, keys, bits) = sample;
            var (quorums, range) = (QuorumsOf(EpochOf(placement)), KeyRange.Between(keys[0], keys[1]));
            var isEnough = quorums.Covering(range).IsPhase1Quorum(new VoteSet(bits));
            Assert.All(keys.Where(key => isEnough && range.Contains(Encoding.UTF8.GetBytes(key))),
                key => Assert.True(quorums.Of(new ObjectKey(key)).Quorums.IsPhase1Quorum(new VoteSet(bits))));
        });

    [Fact]
    public void An_epoch_is_read_as_it_was_written() =>
        s_jointEpochs.ForAll(200, static epoch => Assert.Equal(epoch, Decode(Encode(epoch))));

    [Fact]
    public void A_damaged_epoch_is_read_or_refused() =>
        Gen.Select(s_jointEpochs, Gen.Int[0, 1000], Gen.Byte).ForAll(500, static sample =>
        {
            var bytes = Encode(sample.Item1);
            bytes[sample.Item2 % bytes.Length] = sample.Item3;
            Assert.True(Record.Exception(() => Decode(bytes)) is null or WireFormatException);
        });

    [Fact]
    public void Omitted_fields_mean_all_zones_and_the_default_fz() => Assert.Equal(
        new Placement(1, null, [new("a/", [], 1), new("b/", [1, 2], 0)]),
        Read("grid.fz = 1\nplacement = [\n{ prefix = \"b/\", zones = [2, 1], fz = 0 }\n{ prefix = \"a/\" }\n]"));

    [Fact]
    public void A_configuration_without_rules_has_no_placement() => Assert.Null(Read("grid.fz = 1, placement = []"));

    [Theory]
    [InlineData("a", "must be a list")]
    [InlineData("{ prefix = a }", "must be a list")]
    [InlineData("[a]", "rule 1 is not an object")]
    [InlineData("[{ zones = [1] }]", "has no prefix")]
    [InlineData("[{ prefix = \"\" }]", "empty prefix")]
    [InlineData("[{ prefix = a, zone = [1] }]", "unknown field 'zone'")]
    [InlineData("[{ prefix = a, zones = 1 }]", "at least one zone")]
    [InlineData("[{ prefix = a, zones = [] }]", "at least one zone")]
    [InlineData("[{ prefix = a, zones = [ohio] }]", "'ohio' as a zone")]
    [InlineData("[{ prefix = a, zones = [1, 1] }]", "a zone twice")]
    [InlineData("[{ prefix = a, fz = -1 }]", "'-1' as fz")]
    [InlineData("[{ prefix = a, zones = [1], fz = 1 }]", "needs at least 2 zones")]
    [InlineData("[{ prefix = a }, { prefix = a }]", "more than one rule")]
    [InlineData("[{ prefix = a }], grid.rows = on", "grid.rows = off")]
    public void An_invalid_rule_is_refused_with_its_reason(string rules, string reason) =>
        Assert.Contains(reason, Assert.Throws<ArgumentException>(() => Read($"placement = {rules}")).Message);

    private static Placement? Read(string settings) =>
        PlacementSettings.ForBootstrap(Reference.Section(ConfigurationFactory.ParseString(settings)));

    private static byte[] Encode(Epoch epoch) => EpochJournal.Decided(epoch).Value.ToArray();

    private static Epoch Decode(byte[] bytes)
    {
        var reader = new WireReader(bytes);
        return Epoch.Read(ref reader);
    }

    private static Epoch EpochOf(Placement placement) => new(1, s_voters) { Placement = placement };

    private static KeyQuorums QuorumsOf(Epoch epoch) =>
        epoch.KeyQuorums(static voters => QuorumSystem.Majority(voters));
}
