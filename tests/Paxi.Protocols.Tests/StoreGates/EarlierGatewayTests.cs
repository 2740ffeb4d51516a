using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Xunit;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>What a replica tells a gateway of release 1f541300, which negotiates the levels of the store.</summary>
public sealed class EarlierGatewayTests
{
    private static readonly ReplicaId s_asked = new(1, 1);
    private static readonly ReplicaId s_earlier = new(1, 2);

    [Theory]
    [InlineData("paxos", "on-use", (byte)LevelAgreement.GivenByAll, (byte)FeatureLevel.Extended)]
    [InlineData("wpaxos", "on-use", (byte)LevelAgreement.GivenByAll, (byte)FeatureLevel.WriteLimits)]
    [InlineData("wpaxos", "off", (byte)LevelAgreement.Withheld, (byte)FeatureLevel.Plain)]
    public void The_answer_and_the_fingerprint_enable_every_level_unless_revisions_are_off(
        string algorithm, string revisions, byte expectedAgreement, byte expectedLevel)
    {
        using var store = new StoreCluster(algorithm, new() { Settings = $"store.revisions = {revisions}" });
        var cluster = store.Cluster;
        var settings = AgreedSettings.Of(cluster.Protocol, cluster.Settings).FingerprintIn(cluster.Epochs.Newest);
        var answers = new List<(LevelAgreementNote Note, uint Fingerprint)>();
        cluster.Network.Moved += (kind, delivery) =>
        {
            if (kind == "deliver" && delivery.Message is Envelope envelope)
            {
                var notes = envelope.Messages.OfType<LevelAgreementNote>();
                answers.AddRange(notes.Select(note => (note, envelope.Settings)));
            }
        };

        LevelAgreementNote[] questions =
        [
            new(s_earlier, LevelAgreement.Given, Asks: true),
            new LevelNote(s_earlier, LevelAgreement.Given, Asks: true, FeatureLevel.Extended),
        ];
        cluster.World.Adopt();
        cluster.Node(s_asked).System.ActorSystem.ActorSelection("/user/links").Tell(
            new Envelope(s_earlier, settings, questions) { Epoch = cluster.Epochs.Newest.Number }, ActorRefs.NoSender);
        store.Advance(1);

        var agreement = (LevelAgreement)expectedAgreement;
        var fingerprint = LevelFingerprint.Of(settings, (FeatureLevel)expectedLevel);
        List<(LevelAgreementNote, uint)> expected =
        [
            (new LevelAgreementNote(s_asked, agreement, Asks: false), fingerprint),
            (new LevelNote(s_asked, agreement, Asks: false, FeatureLevel.Extended), fingerprint),
        ];
        Assert.Equal(expected, answers);
    }

    [Fact]
    public void A_fingerprint_matches_up_to_the_highest_level()
    {
        const uint Settings = uint.MaxValue;

        Assert.True(LevelFingerprint.Matches(Settings, Settings));
        Assert.True(LevelFingerprint.Matches(Settings, LevelFingerprint.Of(Settings, FeatureLevel.Supported)));
        Assert.False(LevelFingerprint.Matches(Settings, LevelFingerprint.Of(Settings, FeatureLevel.Supported + 1)));
    }
}
