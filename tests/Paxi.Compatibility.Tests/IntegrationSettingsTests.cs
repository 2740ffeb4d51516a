using System.Globalization;
using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Caching;
using Paxi.Configuration;
using Paxi.Coordination;
using Paxi.DistributedLock;
using Paxi.Persistence;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>The settings of the client and of the integration packages keep their names and defaults.</summary>
public sealed class IntegrationSettingsTests
{
    private static readonly string[] LeaseClientKeys =
    [
        "file", "first", "host", "token", "token-file", "replicas.\"1.1\"", "tls.certificate", "tls.key",
        "tls.password", "tls.authority", "connection-string",
    ];

    [Fact]
    public void Defaults_of_the_options_classes_remain()
    {
        object[] defaults =
        [
            new PaxiConnectionOptions(), new PaxiTlsOptions(), new LockOptions(), new WatchOptions(),
            new PaxiCacheOptions(), new PaxiConfigurationSource(), new PaxiDistributedLockOptions(),
            new PaxiLeaseOption(), new PaxiPersistenceOptions(),
        ];
        Released.AssertKept("options.txt", [.. defaults.SelectMany(static one => Values(one.GetType().Name, one))]);
    }

    [Fact]
    public async Task Settings_of_the_lease_remain()
    {
        await using var cluster = await LocalCluster.StartAsync(1, "");
        await cluster.UntilRevisionsBeginAsync();
        List<string> present =
        [
            .. LeaseClientKeys.Select(static key => $"client.{key} = x sets {OptionSetBy(key, "x", "x")}"),
            $"client.learn-members = off sets {OptionSetBy("learn-members", "off", "False")}",
            $"without a prefix, the lease 'plain' has the key {await KeyOfLeaseAsync(cluster, "plain", "")}",
            "with prefix = own-, the lease 'named' has the key "
                + await KeyOfLeaseAsync(cluster, "named", "prefix = own-"),
        ];
        Released.AssertKept("lease.txt", present);
    }

    /// <summary>Through the internal reader: a lease would need a cluster with TLS and users for these keys.</summary>
    private static string OptionSetBy(string key, string text, string value)
    {
        var options = ClientSection.Read(ConfigurationFactory.ParseString($"{key} = {text}"), "PaxiLease");
        return Values(nameof(PaxiConnectionOptions), options)
            .Single(line => line.EndsWith($" = {value}", StringComparison.Ordinal)).Split(" = ")[0];
    }

    private static async Task<string> KeyOfLeaseAsync(LocalCluster cluster, string name, string setting)
    {
        var system = ActorSystem.Create("application", $$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.coordination.lease.paxi {
              lease-class = "Paxi.Coordination.PaxiLease, Paxi.Coordination"
              lease-operation-timeout = 60s
              client.file = "{{cluster.ConfigFile.Replace('\\', '/')}}"
              {{setting}}
            }
            """);
        try
        {
            Assert.True(await LeaseProvider.Get(system).GetLease(name, PaxiLease.ConfigPath, "owner").Acquire());
            await using var client = PaxiClient.Connect(cluster.Settings);
            var entries = await client.ScanAsync(KeyRange.All, 0, CancellationToken.None).ToListAsync();
            return entries.Single(entry => entry.Key.EndsWith(name, StringComparison.Ordinal)).Key;
        }
        finally
        {
            await system.Terminate();
        }
    }

    private static IEnumerable<string> Values(string path, object? value) => value switch
    {
        null => [$"{path} = null"],
        string or ValueType => [string.Create(CultureInfo.InvariantCulture, $"{path} = {value}")],
        IDictionary<string, string> map => map.Select(pair => $"{path}[{pair.Key}] = {pair.Value}"),
        Type or TimeProvider => [],
        _ => value.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .OrderBy(static property => property.Name, StringComparer.Ordinal)
            .SelectMany(property => Values($"{path}.{property.Name}", property.GetValue(value))),
    };
}
