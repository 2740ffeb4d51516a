using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Paxi.Node.Tests.Cli;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Access;

public sealed class ReloadTests : CommandLineSpec
{
    private readonly List<string> _warnings = [];
    private readonly AccessControl _access;
    private readonly string _text;

    public ReloadTests()
    {
        var peer = SettingsLoader.Quote(Write("peer", "p1"));
        _text = $$"""
            paxi.access {
              token-file = {{peer}}
              users.replicas { may = [replicate], token-file = {{peer}} }
              users.shop { token = old, keys = [{ prefix = "shop/", may = [read] }] }
            }
            """;
        var settings = MachineSettings.Load(Write("own.hocon", _text), SettingsOverrides.None);
        _access = new AccessControl(settings.Access, static _ => { }, _warnings.Add);
    }

    [Theory]
    [InlineData("token = old", "token = [new, old]", false, false)]
    [InlineData("token = old", "token = new", true, true)]
    [InlineData("users.shop", "users.other", true, true)]
    [InlineData("[read]", "[read, write]", false, true)]
    [InlineData("shop/", "sh", false, true)]
    [InlineData("shop/", "shop/a", true, true)]
    public void A_change_ends_only_what_it_affects(string from, string to, bool endsCalls, bool endsStreams)
    {
        var (call, stream, replica) = (false, false, false);
        using var first = Track("old", false, () => call = true);
        using var second = Track("old", true, () => stream = true);
        using var third = Track("p1", true, () => replica = true);
        Write("own.hocon", _text.Replace(from, to, StringComparison.Ordinal));

        _access.Reload();

        Assert.Equal((endsCalls, endsStreams, false), (call, stream, replica));
        Assert.Empty(_warnings);
    }

    [Fact]
    public void Members_for_anonymous_callers_restricts_changes_to_the_own_machine()
    {
        var changes = MemberChanges.Follow(Reference.Section(), _access);
        Assert.Equal(MemberChangeAccess.On, changes());

        Write("own.hocon", _text + "\npaxi.access.anonymous = [members]\n");
        _access.Reload();

        Assert.Empty(_warnings);
        Assert.Equal(MemberChangeAccess.Local, changes());
    }

    [Fact]
    [Trait("Category", "processes")]
    public void A_file_that_is_cut_anywhere_keeps_the_rules()
    {
        var rules = _access.Rules;
        for (var length = 0; length < _text.Length; length++)
        {
            Write("own.hocon", _text[..length]);
            _access.Reload();
        }

        Assert.Same(rules, _access.Rules);
        Assert.Equal(_text.Length, _warnings.Count);
    }

    [Theory]
    [InlineData("[replicate]", "[read]", "no user would have")]
    [InlineData("[replicate], token-file", "[replicate], certificate", "own token")]
    [InlineData("token = old", "token-file = missing", "existing file")]
    public void Unusable_rules_are_logged_once(string from, string to, string reason)
    {
        var rules = _access.Rules;
        Write("own.hocon", _text.Replace(from, to, StringComparison.Ordinal));
        _access.Poll();
        _access.Poll();

        Assert.Same(rules, _access.Rules);
        Assert.Contains(reason, Assert.Single(_warnings), StringComparison.Ordinal);
        Assert.True(_access.HasFailedReload);

        Write("own.hocon", _text);
        _access.Poll();
        Assert.False(_access.HasFailedReload);
    }

    [Theory]
    [InlineData("users.peers.certificate = typo", true)]
    [InlineData("users.peers.certificate = [replica, next]", false)]
    [InlineData("token = t, users.peers { token = t, certificate = x }", false)]
    [InlineData("token = t, users.peers { token = t, certificate = x }, users.app.certificate = replica", true)]
    public void A_reload_does_not_lock_out_the_certificate_of_the_replica(string change, bool isRefused)
    {
        const string Users = """
            paxi.access.users.peers { certificate = replica, may = [replicate] }
            paxi.access.users.app { certificate = app, may = [read] }
            """;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=replica", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        var rules = MachineSettings.Load(Write("own.hocon", Users), SettingsOverrides.None).Access;
        var access = new AccessControl(rules, static _ => { }, _warnings.Add) { OwnCertificate = () => certificate };
        Write("own.hocon", $"{Users}\npaxi.access {{ {change} }}");

        access.Reload();

        Assert.Equal(isRefused, access.Rules == rules);
        Assert.All(_warnings, static line => Assert.Contains("own certificate", line, StringComparison.Ordinal));
    }

    [Fact]
    public void Another_order_of_users_changes_whom_a_certificate_with_two_names_matches()
    {
        const string Operator = "paxi.access.users.operator { certificate = a, may = [read, write] }\n";
        const string Viewer = "paxi.access.users.viewer { certificate = b, may = [read] }\n";
        var rules = MachineSettings.Load(Write("own.hocon", Operator + Viewer), SettingsOverrides.None).Access;
        var (access, both) = (new AccessControl(rules, static _ => { }, Assert.Fail), new Credential(null, ["a", "b"]));
        Assert.Equal("operator", access.Rules.Identify(both)?.Name);
        Write("own.hocon", Viewer + Operator);

        access.Poll();
        access.Poll();

        Assert.Equal("viewer", access.Rules.Identify(both)?.Name);
    }

    [Theory]
    [InlineData("certificate", true)]
    [InlineData("token", false)]
    public void The_order_of_users_makes_rules_differ_only_if_they_have_certificates(string credential, bool differs)
    {
        var first = $"paxi.access.users.operator {{ {credential} = a, may = [read, write] }}\n";
        var second = $"paxi.access.users.viewer {{ {credential} = b, may = [read] }}\n";

        Assert.Equal(differs, HashOf(first + second) != HashOf(second + first));

        ulong HashOf(string text) =>
            MachineSettings.Load(Write("own.hocon", text), SettingsOverrides.None).Access.SecretHash();
    }

    [UnixFact]
    public async Task A_reload_never_waits_for_a_pipe_and_names_what_it_did_not_read()
    {
        var (config, token) = (await CreatePipeAsync("config"), await CreatePipeAsync("token"));
        var text = _text.Replace(
            "token = old", $"token-file = {SettingsLoader.Quote(token)}", StringComparison.Ordinal);
        using var writer = Process.Start(
            "sh", ["-c", """printf %s "$0" > "$1"; echo piped > "$2" """, text, config, token]);
        var log = new List<string>();
        var access = new AccessControl(MachineSettings.Load(config, SettingsOverrides.None).Access, log.Add, log.Add);
        Write("peer", "p2");

        await Task.Run(access.Reload).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(("p2", "shop"), (access.Rules.OwnToken, access.Rules.Identify("piped", null)?.Name));
        Assert.Contains($"paxi.access or {token} needs a restart", Assert.Single(log), StringComparison.Ordinal);

        await CreatePipeAsync("peer");
        await Task.Run(access.Reload).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Contains("is empty or a pipe", log[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void A_token_file_counts_once_it_has_stopped_changing_and_its_first_line_is_presented()
    {
        foreach (var content in new[] { "", "", "p", "p2\np1\n" })
        {
            Write("peer", content);
            _access.Poll();
            Assert.Equal("p1", _access.Rules.OwnToken);
        }

        _access.Poll();
        Assert.Equal(("p2", "replicas"), (_access.Rules.OwnToken, _access.Rules.Identify("p1", null)?.Name));
    }

    private async Task<string> CreatePipeAsync(string name)
    {
        var path = Write(name, "");
        File.Delete(path);
        await Process.RunAsync("mkfifo", [path]);
        return path;
    }

    private IDisposable Track(string token, bool needsExactRules, Action end) =>
        _access.Track(new Credential(token), _access.Rules.Identify(token, null)!, needsExactRules, end);
}
