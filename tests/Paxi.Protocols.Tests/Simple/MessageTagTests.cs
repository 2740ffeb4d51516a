using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Simple;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Samples;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Simple;

/// <summary>Versions of one protocol in which every replica broadcasts votes.</summary>
public sealed class MessageTagTests
{
    [Fact]
    public void Messages_without_tags_are_numbered_by_name() =>
        Assert.Equal("40 PreVote, 41 Vote", Tags(new Declared<AddsUntagged>()));

    [Fact]
    public void A_tagged_message_does_not_renumber_the_others() =>
        Assert.Equal("40 Vote, 100 Heartbeat", Tags(new Declared<AddsTagged>()));

    [Fact]
    public void The_template_has_the_released_tags() =>
        Assert.Equal("40 Append, 41 Appended, 42 Elect, 43 Vote", Tags(new RotationProtocol()));

    [Theory]
    [InlineData(typeof(Forty), "Vote and Forty both have the tag 40")]
    [InlineData(typeof(TooLow), "TooLow has the tag 39. Tags must be from 40 to 239")]
    [InlineData(typeof(TooHigh), "TooHigh has the tag 240. Tags must be from 40 to 239")]
    public void A_wrong_tag_is_refused(Type message, string error) => Assert.Contains(
        error,
        Assert.Throws<ArgumentException>(() => MessageTags.Assign([typeof(Vote), message])).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Replicas_with_conflicting_tags_ignore_each_other_until_the_upgrade_is_undone()
    {
        using var pair = new Pair();
        pair.RestartSecond(new Declared<AddsUntagged>());

        Assert.Equal("", pair.Heard());
        Assert.Collection(
            pair.Errors.Order(StringComparer.Ordinal),
            error => Assert.Matches(@"^Ignoring replica 1\.1, .*: tag 40 is PreVote here and Vote there\. ", error),
            error => Assert.Matches(@"^Ignoring replica 1\.2, .*: tag 40 is Vote here and PreVote there\. ", error));

        pair.RestartSecond(new Declared<Original>());
        Assert.Equal("Vote of 1.1, Vote of 1.2", pair.Heard());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_peer_with_an_added_tag_is_heard_even_if_it_announces_no_tags(bool announces)
    {
        using var pair = new Pair();
        pair.RestartSecond(new Declared<AddsTagged>(), announces);

        Assert.Equal("Vote of 1.1, Vote of 1.2", pair.Heard());
        Assert.Empty(pair.Errors);
    }

    private static string Tags(IProtocol protocol) =>
        string.Join(", ", WireRegistry.Of(protocol).AnnouncedTags.Select(static each => $"{each.Tag} {each.Name}"));

    private sealed class Declared<TReplica>() : SimpleProtocol<TReplica>("test")
        where TReplica : Original, new();

    private sealed record Nothing;

    private sealed record Vote : Message;

    private sealed record PreVote : Message;

    [MessageTag(100)]
    private sealed record Heartbeat : Message;

    [MessageTag(40)]
    private sealed record Forty : Message;

    [MessageTag(39)]
    private sealed record TooLow : Message;

    [MessageTag(240)]
    private sealed record TooHigh : Message;

    private class Original() : KeyReplica<Nothing>(new Nothing())
    {
        /// <summary>What all replicas of the running test have received. A world runs on one thread.</summary>
        [field: ThreadStatic]
        public static SortedSet<string> Received => field ??= new(StringComparer.Ordinal);

        public void On(Vote vote) => Record(vote);

        protected override void OnStart() => Every(TimeSpan.FromMilliseconds(10), () => Broadcast(new Vote()));

        protected override void OnRequest(ObjectKey key) => throw new NotSupportedException();

        protected void Record(Message message)
        {
            if (message.From != Id)
            {
                Received.Add($"{message.GetType().Name} of {message.From}");
            }
        }
    }

    private sealed class AddsUntagged : Original
    {
        public void On(PreVote vote) => Record(vote);
    }

    private sealed class AddsTagged : Original
    {
        public void On(Heartbeat heartbeat) => Record(heartbeat);
    }

    /// <summary>Two replicas that have run the original version together.</summary>
    private sealed class Pair : IDisposable
    {
        private static readonly ReplicaId[] s_ids = [new(1, 1), new(1, 2)];

        private readonly SimulatedWorld _world = new(seed: 1);
        private readonly SimulatedNode[] _nodes;
        private (IProtocol Protocol, bool Announces) _build = (new Declared<Original>(), true);

        public Pair()
        {
            var network = new SimulatedNetwork(_world);
            var config = SimulatedWorld.DefaultConfig
                .WithFallback(SystemConfiguration.ListedMessagesOnly).WithFallback(Reference.Whole);
            _nodes = [.. s_ids.Select(id => new SimulatedNode(_world, network, id, Boot, null, config))];
            Array.ForEach(_nodes, static node => node.Start());
            Assert.Equal("Vote of 1.1, Vote of 1.2", Heard());
        }

        public IEnumerable<string> Errors => _world.Failures.Select(static failure => failure.Message);

        public void RestartSecond(IProtocol protocol, bool announces = true)
        {
            _nodes[1].Crash();
            _world.Advance(TimeSpan.FromSeconds(0.2));
            _build = (protocol, announces);
            _nodes[1].Start();
        }

        /// <summary>What the replicas receive from each other in the next two seconds.</summary>
        public string Heard()
        {
            Original.Received.Clear();
            _world.Advance(TimeSpan.FromSeconds(2));
            return string.Join(", ", Original.Received);
        }

        public void Dispose() => _world.Dispose();

        private void Boot(SimulatedNode node)
        {
            var (settings, registry) = (Reference.Section(Config.Empty), WireRegistry.Of(_build.Protocol));
            registry.AnnouncedTags = _build.Announces ? registry.AnnouncedTags : [];
            var handle = ReplicaHandle.Start(node.System.ActorSystem, new ReplicaStart
            {
                Self = node.Id,
                Protocol = _build.Protocol,
                Quorums = _build.Protocol.CreateQuorums([.. s_ids], settings),
                Settings = settings,
                Store = node.Store,
                Transport = node.Transport,
                Registry = registry,
                StateMachine = static () => new KeyValueStore(1),
                Seed = node.Id.Packed,
            });
            Array.ForEach(s_ids, id => handle.Links.Tell(new PeerSeen(id), Akka.Actor.ActorRefs.NoSender));
        }
    }
}
