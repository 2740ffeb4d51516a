using Paxi.Actors.Configuration;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class CredentialOptionsTests
{
    [Fact]
    public void An_empty_variable_counts_as_unset() =>
        Assert.Equal(SettingsOverrides.None, CredentialOptions.FromVariables(static _ => ""));

    [Fact]
    public void A_token_takes_precedence_over_a_token_file() => Assert.Equal(
        new SettingsOverrides { Authority = "PAXI_AUTHORITY", Certificate = "PAXI_CERTIFICATE", Key = "PAXI_KEY" },
        CredentialOptions.FromVariables(static name => name));
}
