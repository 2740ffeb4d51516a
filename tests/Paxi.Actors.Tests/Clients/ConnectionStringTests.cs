using CsCheck;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>These tests only parse, and open no connection.</summary>
public sealed class ConnectionStringTests
{
    private const string Sample = " db1:1, [::1]:2,akka.tcp://Shop@db3:3,DB1:1,Zone=2,timeout=1.5s,read=any,token=a==,";

    [Fact]
    public void Addresses_keep_their_order_and_properties_override_options()
    {
        var (settings, _) = new PaxiConnectionOptions { ConnectionString = Sample, Read = ReadMode.Leader }.Resolve();

        Assert.Equal(
            "akka.tcp://paxi@db1:1 akka.tcp://paxi@[::1]:2 akka.tcp://Shop@db3:3", string.Join(' ', settings.Seeds));
        Assert.Equal(
            (TimeSpan.FromSeconds(1.5), ReadMode.Leader, "a=="),
            (settings.Section.GetTimeSpan("client.timeout"), settings.ReadMode, settings.Access.OwnToken));
    }

    [Theory]
    [InlineData("a:1", null, 500)]
    [InlineData("a:1,retry-interval=2s", null, 2000)]
    [InlineData("a:1;RetryInterval=00:00:02", 50, 50)]
    public void The_retry_interval_needs_no_file(string text, int? property, int expected)
    {
        var interval = property * TimeSpan.FromMilliseconds(1);
        var (settings, _) = new PaxiConnectionOptions { ConnectionString = text, RetryInterval = interval }.Resolve();

        Assert.Equal(expected, settings.Section.GetTimeSpan("client.retry-interval").TotalMilliseconds);
    }

    [Theory]
    [InlineData("a:1,b:2,timeout=5,read=leader,cluster-id=any,learn-members=false,key=k")]
    [InlineData("a:1;b:2;Tls:Key=k;Timeout=00:00:05;Read=Leader;ClusterId=any;LearnMembers=False;")]
    [InlineData("a:1,b:2,paxi.client.timeout = 5 seconds,read=leader,cluster_id=any,learn-members=off,tls.key=k")]
    [InlineData("a:1,b:2,timeout=5e3ms,read=leader,client.cluster-id=any,learn-members=false,key=k")]
    public void The_spellings_of_the_other_settings_are_accepted(string text)
    {
        var (contacts, all) = ConnectionStringParser.Parse(text);

        Assert.Equal(
            "a:1 b:2 00:00:05 Leader any False k",
            $"{string.Join(' ', contacts)} {all.Timeout} {all.Read} {all.ClusterId} {all.LearnMembers} {all.Tls?.Key}");
    }

    [Theory]
    [InlineData("a:1,password=x;y=z; b:2;", "x;y=z; b:2;")]
    [InlineData("a:1;password=x;y;timeout=5s", "x;y")]
    [InlineData("a:1,password=x;timeout=5s", "x;timeout=5s")]
    [InlineData(" Password = x;key=y,a:1", "x;key=y")]
    [InlineData("a:1,b:2;password=x;timeout=5s", "x")]
    public void A_secret_keeps_its_semicolons(string text, string password) =>
        Assert.Equal(password, ConnectionStringParser.Parse(text).Options.Tls?.Password);

    [Theory]
    [InlineData("", "set a connection string")]
    [InlineData("zone=1", "needs 1 to 64 addresses")]
    [InlineData("a:1,b", "item 2 of the connection string: it must be HOST:PORT")]
    [InlineData("a:1 token=secret", "commas must separate")]
    [InlineData("a:1,password=top,secret", "item 3")]
    [InlineData("http://a:1", "not the REST address")]
    [InlineData("0.0.0.0:1", "wildcard")]
    [InlineData("a:1,timeout=0:30", "such as 500ms")]
    [InlineData("a:1,timeout=5000", "needs a unit")]
    [InlineData("a:1,retry-interval=50", "retry-interval needs a unit")]
    [InlineData("a:1,retry-interval=0s", "retry-interval must be a duration")]
    [InlineData("a:1,timeout=24h", "less than a day")]
    [InlineData("a:1,cluster-id=any;ClusterId=any", "twice")]
    [InlineData("a:1,server.timeout=5s", "unknown option")]
    [InlineData("a:1,zone=1,ZONE=2", "twice")]
    [InlineData("a:1,authority=", "no value")]
    [InlineData("akka.ssl.tcp://paxi@a:1", "if authority is set")]
    public void An_error_says_what_is_wrong_and_shows_no_secret(string text, string expected)
    {
        var options = new PaxiConnectionOptions { ConnectionString = text };
        var message = Assert.Throws<ConfigurationException>(() => options.Resolve()).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_damaged_string_is_read_or_refused_in_one_line() =>
        Gen.Select(Gen.Int[0, Sample.Length - 3], Gen.Int[0, 3], Gen.String[Gen.Char["=,;:@[]\"\n\0-.e9ä "], 0, 4])
            .ForAll(2000, static edit =>
            {
                var text = Sample.Remove(edit.Item1, edit.Item2).Insert(edit.Item1, edit.Item3);
                if (Record.Exception(() => ConnectionStringParser.Parse(text)) is { } fault)
                {
                    Assert.DoesNotContain(Assert.IsType<ConfigurationException>(fault).Message, char.IsControl);
                }
            });
}
