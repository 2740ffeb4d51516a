using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.Transcripts;
using Xunit;

// The subject is a namespace that is not Paxi's.
namespace Outside;

public sealed class MessageFieldTests
{
    [Fact]
    public void Transcripts_and_films_show_all_fields_of_a_message_in_any_namespace()
    {
        const string shown = "Append term=7 start=3 entries=[{term=6 [no-op]}] proof=2 bytes vote={term=5}";
        var message = new Append(ReplicaId.Parse("1.1"), 7, 3, [new Item(6, Batch.NoOp)], [1, 2], new Vote(5));

        Assert.Equal(shown, MessageText.Describe(message));
        Assert.Equal(shown, new Subjects().Of(message, 0, 1).Text);
    }

    [Fact]
    public void A_namespace_that_begins_with_Akka_or_Paxi_hides_no_field()
    {
        Assert.Equal("AkkaNamedFetch from=1 to=2", MessageText.Describe(new Akka.Authored.AkkaNamedFetch(1, 2)));
        Assert.Equal(
            "PaxiNamedFetch from=1 start=2 session=3 term=4",
            MessageText.Describe(new Paxi.Protocols.Tests.Authors.PaxiNamedFetch(1, 2, 3)));
    }

    [Theory]
    [InlineData(typeof(Uri))]
    [InlineData(typeof(System.Collections.Immutable.ImmutableArray<long>))]
    [InlineData(typeof(Akka.Actor.Terminated))]
    [InlineData(typeof(Akka.Remote.DisassociatedEvent))]
    public void Types_of_the_frameworks_are_not_shown_field_by_field(Type type) =>
        Assert.False(MessageText.HasFields(type));

    private sealed record Append(ReplicaId From, long Term, long Start, List<Item> Entries, byte[] Proof, Vote Vote)
        : IWireMessage
    {
        public int SizeHint => 100 * Entries.Count;
    }

    private sealed record Item(long Term, Batch Batch);

    private sealed class Vote(long term)
    {
        public long Term { get; } = term;
    }
}
