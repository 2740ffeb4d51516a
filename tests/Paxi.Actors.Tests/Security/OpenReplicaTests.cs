using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Actors.Tests.Security;

/// <summary>Replicas whose handshake does not say whether they have users.</summary>
public sealed class OpenReplicaTests
{
    private const string Users = "paxi.access { token = peer, users.replicas { token = peer, may = [replicate] } }";

    [Fact]
    public void Open_replicas_are_allowed_only_while_access_control_may_still_be_rolling_out()
    {
        var admission = new ReplicaAdmission();
        admission.SetVoters(static () => ["b", "c"]);
        Assert.Equal("b c new", Allowed());
        admission.Record("b", 1, hasUsers: true);
        Assert.Equal("c", Allowed());
        admission.Record("c", 1, hasUsers: false);
        Assert.Equal("c new", Allowed());
        admission.Record("c", 2, hasUsers: true);
        admission.Record("c", 3, hasUsers: false);
        Assert.Equal("", Allowed());

        string Allowed() => string.Join(' ', "b c new".Split(' ').Where(admission.AllowsOpen));
    }

    [Fact]
    public void A_voter_that_had_users_cannot_return_without_them_while_another_is_down()
    {
        var admission = new ReplicaAdmission();
        admission.SetVoters(static () => ["b", "c"]);
        admission.Record("b", 1, hasUsers: true);
        admission.Record("b", 2, hasUsers: false);

        Assert.Equal("c", string.Join(' ', "b c new".Split(' ').Where(admission.AllowsOpen)));
    }

    [Fact]
    public async Task A_restarted_replica_knows_that_all_voters_had_users()
    {
        var data = Directory.CreateTempSubdirectory("paxi-mark-");
        try
        {
            var settings = SecureNode.SettingsOf(
                [1], null, $"{Users}\npaxi {{ journal = disk, data = {SettingsLoader.Quote(data.FullName)} }}");
            AccessMark.Enforce(data.CreateSubdirectory("1.1").FullName, settings);
            var (first, second) = (new ReplicaAdmission(), new ReplicaAdmission());
            var keeping = AccessMark.KeepCompletionAsync(settings, settings.Ids[0], first, Assert.Fail);
            Assert.True(first.AllowsOpen("b"));
            first.SetVoters(static () => []);
            await keeping.WaitAsync(SecureNode.WaitTimeout);

            _ = AccessMark.KeepCompletionAsync(settings, settings.Ids[0], second, Assert.Fail);
            Assert.False(second.AllowsOpen("b"));
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData(Users, "denies", false, true)]
    [InlineData(Users, "accepts", true, false)]
    [InlineData(Users, "is silent", false, false)]
    [InlineData("", "denies", false, false)]
    [InlineData("", "denies", true, true)]
    [InlineData("", "accepts", false, true)]
    [InlineData("", "is silent", false, true)]
    public async Task An_earlier_release_is_probed_before_messages_pass(
        string rules, string peer, bool wasOpen, bool isAllowed)
    {
        var own = new AccessControl(SecureNode.SettingsOf([1], null, rules).Access, Assert.Fail, Assert.Fail);
        var address = Address.Parse("akka.tcp://paxi@127.0.0.1:2");
        own.Replicas.Complete();
        own.Protection.Meet("a replica that started at the same time", null);
        if (wasOpen)
        {
            own.Replicas.Record(PeerInfo.NameOf(address), 6, hasUsers: false);
        }

        var answer = peer == "is silent" ? null : new HandshakeAnswer(address, 7, default, peer == "denies", default);
        var check = new PeerAccessCheck(
            own, address, hasCredentials: true, new PeerWarnings(NoLogger.Instance), _ => Task.FromResult(answer));
        var probed = new TaskCompletionSource();
        check.Attach(() => probed.Task.IsCompleted, () => probed.TrySetResult());
        check.Hear(new AkkaHandshake(address, 7, ""), new PeerInfo(1, 1, IsClient: false));

        Assert.False(check.Allows());
        await probed.Task.WaitAsync(SecureNode.WaitTimeout);
        Assert.Equal(isAllowed, check.Allows());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "processes")]
    public async Task A_replica_on_DotNetty_stops_if_its_peers_have_users(bool hasTls)
    {
        using var authority = new TestAuthority();
        var (ports, tls) = (FreePorts.Take(2).ToArray(), hasTls ? authority.Issue("replica") : null);
        await using var peer = new SecureNode(tls, Users, ports);
        await using var open = new SecureNode(tls, SecureNode.Akkas, ports, 1).WithReplica();

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(
            () => PaxiExtension.Get(open.System).WhenReadyAsync().WaitAsync(SecureNode.WaitTimeout));
        Assert.Contains("has access control", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>With Akka's own TLS it does not check its peers, like an earlier release.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task A_replica_on_DotNetty_votes_during_the_rollout_and_is_ignored_afterwards()
    {
        using var authority = new TestAuthority();
        var (ports, files) = (FreePorts.Take(2).ToArray(), authority.IssuePkcs12("replica", "secret"));
        const string Rules = "paxi.access.users.replicas { certificate = replica, may = [replicate] }";
        await using var guarded = new SecureNode(files, Rules, ports).WithReplica();
        await using var open = new SecureNode(null, $$"""
            {{SecureNode.Akkas}}
            akka.remote.dot-netty.tcp {
              enable-ssl = on
              ssl.suppress-validation = on
              ssl.certificate { path = {{SettingsLoader.Quote(files.Certificate!)}}, password = secret }
            }
            """, ports, 1).WithReplica();
        var client = PaxiExtension.Get(open.System).Client;
        var write = new Set("k", new byte[1]) { Timeout = SecureNode.WaitTimeout };
        Assert.Equal(Outcome.Done, (await client.SendAsync(write)).Outcome);

        RemoteAccess.Of(guarded.System).Control.Replicas.Complete();
        await guarded.SaysAsync("has no users, so its messages are ignored");
        ClusterIds.Of(guarded.System).Refresh();

        var refused = await client.SendAsync(write with { Timeout = TimeSpan.FromSeconds(1) });
        Assert.NotEqual(Outcome.Done, refused.Outcome);
    }
}
