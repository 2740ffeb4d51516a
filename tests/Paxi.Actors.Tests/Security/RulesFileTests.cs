using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Security;

[Trait("Category", "medium")]
public sealed class RulesFileTests : IDisposable
{
    private const string Shop = """users { shop { token = t, keys = [{ prefix = "a/", may = [read, write] }] } }""";

    private readonly string _path = Path.GetTempFileName();

    private string Setting => $"paxi.access.rules-file = {SettingsLoader.Quote(_path)}";

    public void Dispose() => File.Delete(_path);

    [Fact]
    [Trait("Category", "processes")]
    public async Task An_embedded_replica_reloads_users_and_prefixes_and_ignores_a_partial_file()
    {
        await File.WriteAllTextAsync(_path, "users.old { token = old, may = [read] }");
        await using var node = new SecureNode(null, Setting).WithReplica();
        var access = RemoteAccess.Of(node.System).Control;
        for (var length = 0; length < Shop.Length; length++)
        {
            await File.WriteAllTextAsync(_path, Shop[..length]);
            access.Reload();
            Assert.NotNull(access.Rules.Identify("old", null));
        }

        await File.WriteAllTextAsync(_path, Shop);
        await SecureNode.UntilAsync(() => access.Rules.Identify("old", null) is null);

        await using var client = node.Connect(null, "t");
        Assert.Equal(Outcome.Done, (await client.SendAsync(new Set("a/k", new byte[1]))).Outcome);
        Assert.Equal(Outcome.Failed, (await client.SendAsync(new Set("b/k", new byte[1]))).Outcome);
    }

    [Fact]
    public void An_included_file_that_becomes_empty_removes_no_user()
    {
        var included = _path + ".shop";
        try
        {
            File.WriteAllText(included, Shop);
            File.WriteAllText(
                _path, $"users.a {{ token = a, may = [read] }}\ninclude \"{Path.GetFileName(included)}\"");
            var rules = SecureNode.SettingsOf([1], null, Setting).Access;
            File.WriteAllText(included, "");
            var fault = Assert.Throws<ConfigurationException>(() => rules.ReadAgain!());
            Assert.Contains($"{included} is empty", fault.Message, StringComparison.Ordinal);
            File.WriteAllText(included, "# no users");
            Assert.Null(rules.ReadAgain!().Identify("t", null));
        }
        finally
        {
            File.Delete(included);
        }
    }

    [Fact]
    public void A_reload_refuses_only_the_cut_tokens_that_the_start_did_not_warn_of()
    {
        const string Cut = "{ may = [read]\ntoken = ab//cd\n}\n";
        File.WriteAllText(_path, $"paxi.access.users.a {Cut}");
        var read = SettingsLoader.SectionReader(_path, SettingsLoader.Read(_path))!;
        File.WriteAllText(_path, $"\n\npaxi.access.users.a {Cut}");
        Assert.True(read().HasPath("access.users.a"));
        File.AppendAllText(_path, $"paxi.access.users.b {Cut}");
        Assert.Throws<ConfigurationException>(() => read());
    }

    [Theory]
    [InlineData("users.a { may = [read]\ntoken = ab//cd\n}", "", "the token ends at //")]
    [InlineData("", "", "missing, empty or a pipe")]
    [InlineData("# nothing", "", "has no users")]
    [InlineData("users {}", "", "has no users")]
    [InlineData($"paxi.access.{Shop}", "", "the known settings are")]
    [InlineData(Shop, $"paxi.access.{Shop}", "move users")]
    [InlineData(Shop, "paxi.access.anonymous = [read]", "move users")]
    public void A_wrong_file_prevents_the_start(string content, string beside, string reason)
    {
        File.WriteAllText(_path, content);
        var fault = Assert.Throws<ConfigurationException>(
            () => SecureNode.SettingsOf([1], null, $"{Setting}\n{beside}"));
        Assert.Contains(reason, fault.Message, StringComparison.Ordinal);
    }
}
