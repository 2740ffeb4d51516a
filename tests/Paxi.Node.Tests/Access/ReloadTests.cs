using Paxi.Actors.Configuration;
using Paxi.Node.Tests.Cli;
using Paxi.Remoting.Security;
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

    private IDisposable Track(string token, bool needsExactRules, Action end) =>
        _access.Track(new Credential(token), _access.Rules.Identify(token, null)!, needsExactRules, end);
}
