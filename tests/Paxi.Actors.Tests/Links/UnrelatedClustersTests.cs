using Akka.Actor;
using CsCheck;
using Paxi.Actors.Configuration;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Stamps;
using Paxi.Tests;
using Xunit;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Tests.Links;

/// <summary>The receiver is 1.1. An address book is written as <c>ID@host</c>, with its owner first.</summary>
[Trait("Category", "medium")]
public sealed class UnrelatedClustersTests() : Akka.TestKit.Xunit2.TestKit(Reference.Whole)
{
    private const string Ours = "1.1@a 1.2@b 1.3@c";

    private static readonly EnvelopeStamp s_stamp = new(9, StampFlags.None, new(1, 1, [new(1, 0)], 0), null, []);

    [Fact]
    public void The_addresses_are_an_optional_tail() => Gen.ULong.Array.ForAll(100, addresses =>
    {
        var bytes = (s_stamp with { Addresses = addresses }).ToBytes();
        Assert.True(bytes.Span.StartsWith(s_stamp.ToBytes().Span));
        Assert.Equal(addresses, EnvelopeStamp.TryRead(bytes)!.Addresses);
        Assert.Null(EnvelopeStamp.TryRead(bytes[..^1]));
    });

    [Fact]
    public void Ownership_is_an_optional_tail() => Gen.ULong.Array.ForAll(100, addresses =>
    {
        var bytes = (s_stamp with { Addresses = addresses, OwnsNoKeys = true }).ToBytes();
        var (whole, earlier) = (EnvelopeStamp.TryRead(bytes)!, EnvelopeStamp.TryRead(bytes[..^1])!);
        Assert.Equal((true, false), (whole.OwnsNoKeys, earlier.OwnsNoKeys));
        Assert.Equal(addresses, earlier.Addresses);
        Assert.Equal((0, 0), (earlier.Tags.Count, earlier.Settings.Count));
    });

    [Theory]
    [InlineData("2.1@x 2.2@y 2.3@z 2.4@a 2.5@b")]
    [InlineData("1.3@x 1.1@y 1.2@z 1.4@a 1.5@b")]
    [InlineData("1.3@x 1.1@a 1.2@b 1.4@y 1.5@z")]
    [InlineData("1.4@y 1.1@a 1.2@b 1.3@x 1.5@z")]
    [InlineData("1.4@y 1.1@a 1.2@c 1.3@b 1.5@z")]
    [InlineData("1.3@c 1.1@x 1.2@a")]
    public void Shared_ids_or_some_shared_addresses_do_not_relate_two_clusters(string theirs) =>
        Assert.True(Of(Ours).IsUnrelated(EnvelopeOf(theirs), Ids(Ours)));

    [Theory]
    [InlineData("1.3@c 1.1@a 1.2@b", Ours)]
    [InlineData("1.3@c 1.1@a 1.2@x", Ours)]
    [InlineData("2.1@x 1.1@a 1.2@b 1.3@c", Ours)]
    [InlineData("2.1@x 1.1@a 1.2@b 1.3@y", "1.1 1.2")]
    public void A_second_bootstrap_is_related(string theirs, string joined) =>
        Assert.False(Of(Ours).IsUnrelated(EnvelopeOf(theirs), Ids(joined)));

    [Fact]
    public void A_sender_without_an_address_book_is_unrelated() =>
        Assert.True(Of(Ours).IsUnrelated(new Envelope(new ReplicaId(1, 3), 0, []), Ids(Ours)));

    private static ReplicaId[] Ids(string book) => [.. book.Split(' ').Select(entry => ReplicaId.Parse(entry[..3]))];

    private UnrelatedClusters Of(string book)
    {
        var addresses = book.Split(' ').Select(entry =>
            KeyValuePair.Create(Ids(entry)[0], new Address("akka.tcp", "paxi", entry[4..], 4211)));
        return new UnrelatedClusters(Ids(book)[0], new AkkaTransport(Sys, addresses));
    }

    private Envelope EnvelopeOf(string book)
    {
        var stamp = s_stamp with { Addresses = Of(book).Addresses() };
        return new Envelope(Ids(book)[0], 0, []) { Stamp = stamp.ToBytes() };
    }
}
