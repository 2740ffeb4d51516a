using Paxi.Actors.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Embedded;

public sealed class TokenOptionTests
{
    [Fact]
    public void The_variable_that_replaces_the_token_of_an_application_is_reported()
    {
        var options = new PaxiClientOptions { Token = "own" };
        Assert.Contains("PAXI_TOKEN", options.TokenWarning("operator"), StringComparison.Ordinal);
        Assert.All([null, " ", "own\n"], (string? variable) => Assert.Null(options.TokenWarning(variable)));
    }
}
