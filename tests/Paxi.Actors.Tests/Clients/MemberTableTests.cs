using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>A member is written as ID=HOST, with ? for an unknown ID.</summary>
public sealed class MemberTableTests
{
    [Theory]
    [InlineData("?=b", "1.1=a 1.2=b 1.3=c", "", "1.2=b")]
    [InlineData("?=b", "1.1=a 1.2=b 1.3=c", "a c", "1.2=b 1.1=a 1.3=c")]
    [InlineData("?=a ?=b", "1.4=d 1.5=e", "d e", "1.4=d 1.5=e")]
    [InlineData("?=a", "1.4=d", "", "?=a")]
    [InlineData("1.1=b 1.2=a", "1.1=a 1.2=b", "", "1.2=b 1.1=a")]
    [InlineData("2.1=b 1.1=a", "1.1=a 2.1=c", "", "2.1=b 1.1=a")]
    [InlineData("2.1=b 1.1=a", "1.1=a 2.1=c", "c", "2.1=c 1.1=a")]
    [InlineData("1.1=a", "1.4=d", "d", "1.4=d 1.1=a")]
    public void The_list_has_the_given_and_the_verified_addresses(
        string given, string voters, string verified, string expected)
    {
        var table = Table(given, voters);
        Array.ForEach(verified.Split(' '), host => table.SetVerified(At(host), true));

        Assert.Equal(Parse(expected), table.List().ToArray());
    }

    [Theory]
    [InlineData(1, 0, 30)]
    [InlineData(2, 30, 0)]
    [InlineData(9, 0, 0)]
    [InlineData(null, 0, 0)]
    public void Emulated_regions_delay_only_a_client_that_names_its_zone(int? zone, int toFirst, int toSecond)
    {
        var table = Table("?=a ?=b", "1.1=a 2.1=b", new() { Zone = zone });
        Assert.All(table.List(), static one => Assert.Equal(TimeSpan.Zero, one.Delay));

        table.Learn(table.Info! with { EmulatedRoundTrips = [[0, 60], [60, 0]] });

        Assert.Equal(
            [toFirst, toSecond],
            table.List().OrderBy(static one => one.Id).Select(static one => one.Delay.Milliseconds));
    }

    [Theory]
    [InlineData(null, "70 1 140", 2)]
    [InlineData(null, "0.9 0.3 0.5", 1)]
    [InlineData(null, "200 75 70", 2)]
    [InlineData(3, "70 1 140", 3)]
    [InlineData(9, "70 1 140", 1)]
    public void The_zone_is_the_given_or_the_nearest(int? zone, string milliseconds, int expected)
    {
        var table = Table("?=a ?=b ?=c", "1.1=a 2.1=b 3.1=c", new() { Zone = zone });
        foreach (var (member, time) in table.List().OrderBy(static one => one.Id).Zip(milliseconds.Split(' ')))
        {
            var roundTrip = TimeSpan.FromMilliseconds(double.Parse(time, CultureInfo.InvariantCulture));
            table.AddRoundTrip(member.Address, roundTrip);
            table.AddRoundTrip(member.Address, TimeSpan.FromSeconds(1));
        }

        Assert.Equal(expected, table.List()[0].Id.Zone);
    }

    [Fact]
    public void An_earlier_epoch_is_ignored() => Assert.False(Table("?=a", "1.1=a").Learn(Info("1.2=b", epoch: 1)));

    [Fact]
    public void A_replica_is_reached_through_a_contact_point_that_answers_until_its_own_address_does()
    {
        var table = Table("?=x ?=y", "1.1=a");
        table.SetName(At("x"), At("a"));
        table.SetName(At("y"), At("a"));
        table.OnSilent(At("x"));
        table.OnSilent(At("y"));
        Assert.Equal(Channel("y", 0), Assert.Single(table.List()).Address);

        table.SetVerified(At("a"), true);
        Assert.Equal(Parse("1.1=a"), table.List().ToArray());
        Assert.Empty(table.ContactsToExplore);
    }

    [Fact]
    public void Behind_a_load_balancer_each_replica_keeps_its_oldest_channel()
    {
        var table = Table("?=x", "1.1=a 1.2=b");
        table.OnOpened(At("x"), Channel("x", 0), At("b"));
        table.OnOpened(At("x"), Channel("x", 1), At("b"));
        Assert.Equal([At("x")], table.ContactsToExplore);
        Assert.Equal(Channel("x", 2), table.FreeChannels(At("x"), turn: 0).First());
        Assert.Equal(Channel("x", 3), table.FreeChannels(At("x"), turn: 19).First());

        table.OnOpened(At("x"), Channel("x", 2), At("a"));
        Assert.Equal([new(new(1, 2), Channel("x", 0)), new(new(1, 1), Channel("x", 2))], table.List().ToList());
        Assert.Equal([Channel("x", 1)], table.SurplusChannels);
        Assert.Empty(table.ContactsToExplore);

        table.OnClosed(Channel("x", 2));
        Assert.Equal(Channel("x", 0), Assert.Single(table.List()).Address);
        Assert.Equal([At("x")], table.ContactsToExplore);
    }

    [Fact]
    public void A_replica_that_is_reached_directly_does_not_end_the_search_for_the_others()
    {
        var table = Table("?=x", "1.1=a 1.2=b");
        table.SetName(At("x"), At("a"));
        table.SetVerified(At("a"), true);
        Assert.Equal([At("x")], table.ContactsToExplore);

        table.OnOpened(At("x"), Channel("x", 0), At("b"));
        Assert.Equal(2, table.List().Length);
        Assert.Empty(table.ContactsToExplore);
        Assert.Equal([At("b")], table.Unverified);
    }

    private static Address Channel(string host, int number) => ContactChannel.At(At(host), number, "paxi");

    private static MemberTable Table(string given, string voters, MemberOptions? options = null)
    {
        var table = new MemberTable([.. Parse(given)], options ?? new());
        table.Learn(Info(voters, epoch: 3));
        return table;
    }

    private static ClusterInfo Info(string voters, long epoch)
    {
        var members = Parse(voters);
        return new ClusterInfo(
            members[0].Id, members[0].Id, 7, new Epoch(epoch, [.. members.Select(static one => one.Id)], []),
            [.. members.Select(static one => new ReplicaAddress(one.Id, one.Address, null))],
            ImmutableSortedDictionary<string, string>.Empty);
    }

    private static Member[] Parse(string members) =>
    [
        .. members.Split(' ').Select(static word => word.Split('=')).Select(static (pair, index) =>
            new Member(pair[0] == "?" ? Member.Placeholder(index) : ReplicaId.Parse(pair[0]), At(pair[1]))),
    ];

    private static Address At(string host) => new("akka.tcp", "paxi", host, 1);
}
