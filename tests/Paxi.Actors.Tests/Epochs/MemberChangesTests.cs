using System.Net;
using System.Net.NetworkInformation;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Xunit;

namespace Paxi.Actors.Tests.Epochs;

/// <summary>Who may change the members.</summary>
public sealed class MemberChangesTests
{
    private const string Users = "access.users.operator { token = secret, may = [members] }\n";

    [Theory]
    [InlineData(Users, MemberChangeAccess.On)]
    [InlineData(Users + "access.anonymous = [read, write]", MemberChangeAccess.On)]
    [InlineData(Users + "access.anonymous = [members]", MemberChangeAccess.Local)]
    [InlineData(Users + "access.anonymous = [replicate]", MemberChangeAccess.Local)]
    [InlineData(Users + "epochs.changes = local", MemberChangeAccess.Local)]
    [InlineData(Users + "epochs.changes = off", MemberChangeAccess.Off)]
    [InlineData("access.anonymous = [read, write]", MemberChangeAccess.Local)]
    [InlineData("", MemberChangeAccess.Local)]
    internal void By_default_only_a_user_may_ask_from_another_machine(string paxi, MemberChangeAccess expected)
    {
        var section = Reference.Section(ConfigurationFactory.ParseString(paxi));
        var control = new AccessControl(AccessRules.Read(section, "test"), static _ => { }, static _ => { });

        Assert.Equal(expected, MemberChanges.Follow(section, control)());
    }

    [Theory]
    [InlineData("", MemberChangeAccess.Local)]
    [InlineData("epochs.changes = off", MemberChangeAccess.Off)]
    [InlineData("epochs.changes = local", MemberChangeAccess.Local)]
    [InlineData("epochs.changes = on", MemberChangeAccess.On)]
    [InlineData("admin = on", MemberChangeAccess.On)]
    [InlineData("admin = on, epochs.changes = off", MemberChangeAccess.On)]
    internal void The_configuration_selects_who_may_change_the_members(string paxi, MemberChangeAccess expected) =>
        Assert.Equal(expected, MemberChanges.Read(Reference.Section(ConfigurationFactory.ParseString(paxi))));

    [Fact]
    public void Another_word_is_refused() => Assert.Equal(
        "paxi.epochs.changes = yes: it must be auto, off, local or on",
        Assert.Throws<Paxi.Actors.Configuration.ConfigurationException>(() => MemberChanges.Read(ConfigurationFactory.ParseString("epochs.changes = yes"))).Message);

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("127.8.9.10", true)]
    [InlineData("::1", true)]
    [InlineData("::ffff:127.0.0.1", true)]
    [InlineData("192.0.2.7", false)]
    [InlineData("::ffff:192.0.2.7", false)]
    [InlineData("2001:db8::7", false)]
    [InlineData("0.0.0.0", false)]
    public void A_connection_is_local_by_its_address(string asker, bool isLocal)
    {
        var address = IPAddress.Parse(asker);

        Assert.Equal((false, isLocal, true), Ask(access => access.Allows(address)));
    }

    [Fact]
    public void An_address_of_an_own_interface_is_local()
    {
        var own = NetworkInterface.GetAllNetworkInterfaces().SelectMany(static one => one.GetIPProperties().UnicastAddresses).Select(static one => one.Address).ToArray();

        Assert.NotEmpty(own);
        Assert.All(own, static address => Assert.Equal((false, true, true), Ask(access => access.Allows(address))));
    }

    [Fact]
    public void An_unknown_caller_is_not_local() =>
        Assert.Equal((false, false, true), Ask(static access => access.Allows(asker: null)));

    [Theory]
    [InlineData(null, true)]
    [InlineData("127.0.0.1", true)]
    [InlineData("[::1]", true)]
    [InlineData("LocalHost", true)]
    [InlineData("Replica-1.example", true)]
    [InlineData("replica-2.example", false)]
    [InlineData("localhost.example", false)]
    [InlineData("192.0.2.7", false)]
    [InlineData("", false)]
    public void An_actor_is_local_by_the_host_of_its_address(string? host, bool isLocal) =>
        Assert.Equal((false, isLocal, true), Ask(access => access.Allows(host, "replica-1.example")));

    [Fact]
    public void A_refusal_names_the_key()
    {
        Assert.Contains("paxi.epochs.changes", MemberChangeAccess.Off.Refusal(), StringComparison.Ordinal);
        Assert.Contains("paxi.epochs.changes", MemberChangeAccess.Local.Refusal(), StringComparison.Ordinal);
    }

    private static (bool Off, bool Local, bool On) Ask(Func<MemberChangeAccess, bool> allows) =>
        (allows(MemberChangeAccess.Off), allows(MemberChangeAccess.Local), allows(MemberChangeAccess.On));
}
