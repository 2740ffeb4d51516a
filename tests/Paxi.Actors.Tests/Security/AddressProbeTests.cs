using Paxi.Actors.Remoting;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Security;

[Trait("Category", "processes")]
public sealed class AddressProbeTests
{
    [Theory]
    [InlineData("", true)]
    [InlineData("paxi.access { anonymous = [read], token = p, users.r { token = p, may = [replicate] } }", false)]
    public async Task Another_name_is_fatal_unless_the_replica_has_users(string access, bool isFatal)
    {
        await using var replica = new SecureNode(null, access);
        await using var application = new SecureNode(null, SecureNode.Akkas);
        var probe = new AddressProbe(application.System, replica.Settings);
        await Polling.Default.UntilAsync(async () => await probe.FindFaultAsync(replica.Address) is null);

        var fault = await probe.FindFaultAsync(replica.Address.WithHost("localhost"));

        Assert.Contains($"identifies itself as {replica.Address}", fault!.Message, StringComparison.Ordinal);
        Assert.Equal(isFatal, fault.Kind == AddressFaultKind.WrongName);
    }
}
