using System.Text.Json;
using Paxi.Actors.Configuration;
using Paxi.Node.Diagnosis;
using Paxi.Node.UnversionedApi;
using Xunit;

namespace Paxi.Node.Tests.Access;

public sealed class AccessVerdictTests
{
    private const string Protected = """{ "access": { "control": "on", "same_peers": "0", "different_peers": "0" } }""";
    private const string Open = $$"""{ "{{Actors.Replicas.ReplicaHandle.LinksName}}": { "hears": "1.1 1.2" } }""";
    private const string Starting = "{}";

    [Theory]
    [InlineData(Protected, Open, "Warning: every caller has full access through 1.2")]
    [InlineData(Protected, Starting, "Healthy: it is not reported by 1.2")]
    [InlineData(Protected, Protected, null)]
    [InlineData(Open, Starting, null)]
    public void A_replica_that_reports_no_rules_is_named_if_others_do(string first, string second, string? expected)
    {
        var status = ClusterStatus.Of(
            "paxos", ReplicaAddresses.Local(1, 2), [(Status("1.1", first), null), (Status("1.2", second), null)]);

        var verdict = ClusterVerdict.OfAccessRules(status);

        Assert.Equal(expected, verdict is null ? null : $"{verdict.Severity}: {verdict.Cause}");
    }

    private static NodeStatus? Status(string id, string roles) => JsonSerializer.Deserialize<NodeStatus>($$"""
        { "Id": "{{id}}", "Algorithm": "paxos", "State": "running", "Reason": "", "Members": [], "Roles": {{roles}} }
        """);
}
