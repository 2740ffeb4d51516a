using Akka.Actor;
using Akka.Coordination;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>The lease of Akka.Coordination on three replicas with TLS and access control.</summary>
public sealed class AkkaLeaseTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-lease-").FullName;
    private readonly Dictionary<string, string> _addresses = FreePorts.Take(3).Index()
        .ToDictionary(static port => $"1.{port.Index + 1}", static port => $"akka.ssl.tcp://paxi@127.0.0.1:{port.Item}");

    private readonly Dictionary<string, PaxiProcess> _replicas = [];
    private ActorSystem? _system;

    private string Certificate => Path.Combine(_directory, "all.pem");

    private string Key => Path.Combine(_directory, "all.key");

    public async Task InitializeAsync()
    {
        await LoopbackCertificate.WriteAsync(Certificate, Key);
        var addresses = string.Join(", ", _addresses.Select(static replica => $"\"{replica.Key}\" = \"{replica.Value}\""));
        var tls = $$"""tls { certificate = "{{Certificate}}", key = "{{Key}}", authority = "{{Certificate}}" }""";
        var file = Path.Combine(_directory, "cluster.hocon");
        await File.WriteAllTextAsync(file, $$"""
            paxi {
              algorithm = paxos, journal = memory, store.revisions = on
              address { {{addresses}} }
              {{tls}}
              access.users {
                operator { certificate = operator, may = [replicate] }
                app { token = both, may = [read, write] }
                reader { token = reads, may = [read] }
              }
            }
            """);
        _system = ActorSystem.Create("shop", $$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            {{Section("lease", "both")}}
            {{Section("reading", "reads")}}
            """);
        foreach (var id in _addresses.Keys)
        {
            _replicas[id] = PaxiProcess.Start("server", "--id", id, "--config", file);
        }

        string Section(string name, string token) => $$"""
            {{name}} {
              lease-class = "Paxi.Coordination.PaxiLease, Paxi.Coordination"
              heartbeat-interval = 100ms, lease-operation-timeout = 60s
              client {
                replicas { {{addresses}} }
                token = {{token}}
                {{tls}}
              }
            }
            """;
    }

    public async Task DisposeAsync()
    {
        await (_system?.Terminate() ?? Task.CompletedTask);
        foreach (var replica in _replicas.Values)
        {
            await replica.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task It_goes_by_its_token_and_is_kept_and_renewed_when_the_leader_is_killed()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var tls = new PaxiTlsOptions { Certificate = Certificate, Key = Key, Authority = Certificate };
        var options = new PaxiConnectionOptions { Token = "both", Tls = tls };
        _addresses.ToList().ForEach(replica => options.Replicas[replica.Key] = replica.Value);
        await using var client = options.Connect();
        while ((await client.SendAsync(new Put("ready", default), patience.Token)).Outcome != Outcome.Done)
        {
            await Task.Delay(25, patience.Token);
        }

        var provider = LeaseProvider.Get(_system);
        var (ann, bob) = (provider.GetLease("job", "lease", "ann"), provider.GetLease("job", "lease", "bob"));
        var denial = await Assert.ThrowsAsync<LeaseException>(provider.GetLease("job", "reading", "eve").Acquire);
        Assert.Contains("reader lacks the permission write", denial.Message, StringComparison.Ordinal);
        var lost = new TaskCompletionSource<Exception>();
        Assert.True(await ann.Acquire(lost.SetResult));

        await _replicas[(await client.SendAsync(new Put("ready", default), patience.Token)).Ballot.Owner.ToString()].KillAsync();

        Assert.False(await bob.Acquire());
        Assert.True(ann.CheckLease());

        // Only a renewal finds that out before the time is up.
        await client.DeleteAsync("akka/leases/job", patience.Token);
        Assert.Contains("deleted", (await lost.Task.WaitAsync(patience.Token)).Message, StringComparison.Ordinal);
        Assert.True(await bob.Acquire());
        Assert.True(await bob.Release());
    }
}
