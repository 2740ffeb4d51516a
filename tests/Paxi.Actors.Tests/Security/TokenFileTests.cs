using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Security;

[Trait("Category", "processes")]
public sealed class TokenFileTests : IDisposable
{
    private readonly string _accepted = Path.GetTempFileName();
    private readonly string _presented = Path.GetTempFileName();

    private string OwnFile => $"paxi.access.token-file = {SettingsLoader.Quote(_presented)}";

    public void Dispose() => Array.ForEach([_accepted, _presented], File.Delete);

    [Fact]
    public async Task A_running_client_follows_a_rotation()
    {
        await using var node = Start();
        await using var client = node.Connect(null, hocon: OwnFile);
        await client.SetAsync("key", "value");

        await File.WriteAllTextAsync(_presented, "new");
        await File.WriteAllTextAsync(_accepted, "new");
        RemoteAccess.Of(node.System).Control.Reload();

        Assert.Equal("value", await client.GetStringAsync("key"));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("not a token")]
    public async Task A_client_keeps_its_token_if_the_file_becomes_unusable(string? content)
    {
        await using var node = Start();
        var settings = SecureNode.SettingsOf(node.Ports, null, $"{OwnFile}\npaxi.client.timeout = 60s");
        File.Delete(_presented);
        if (content is not null)
        {
            await File.WriteAllTextAsync(_presented, content);
        }

        await using var client = PaxiClient.Connect(settings);

        Assert.Equal(Outcome.Done, (await client.SendAsync(new Get("key"))).Outcome);
    }

    private SecureNode Start()
    {
        Array.ForEach([_accepted, _presented], static path => File.WriteAllText(path, "old"));
        var user = $"token-file = {SettingsLoader.Quote(_accepted)}, may = [read, write]";
        return new SecureNode(null, $"paxi.access.users.shop {{ {user} }}").WithReplica();
    }
}
