using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Access;

/// <summary>One replica with every kind of user. A user's token is its name.</summary>
public sealed class SharedStore : IAsyncLifetime
{
    /// <summary>The leases of the keys <c>a/e/1</c> and <c>b/e/2</c>.</summary>
    public const long LeaseOfA = 1, LeaseOfB = 2;

    private const string Reads = "read:a read:b read:some read:every";
    private const string Writes = "write:a write:b write:some write:every";
    private const string OnlyA = "user read:a read:some write:a write:some";

    /// <summary>The settings of each user, and what they must allow, in the words of the tables.</summary>
    private static readonly (string Name, string? Settings, string Allows)[] Users =
    [
        ("admin", "may = [read, write, members]", $"user {Reads} {Writes} read write compact members"),
        ("app", "may = [read, write]", $"user {Reads} {Writes} read write compact"),
        ("reader", "may = [read]", $"user {Reads} read"),
        ("writer", "may = [write]", $"user {Writes} write compact"),
        ("tenant", Keys("prefix = a/", "read, write"), OnlyA),
        ("neighbor", Keys("prefix = b/", "read, write"), "user read:b read:some write:b write:some"),
        ("viewer", Keys("prefix = a/", "read"), "user read:a read:some"),
        ("feeder", Keys("prefix = a/", "write"), "user write:a write:some"),
        ("mixed", "may = [read], " + Keys("prefix = a/", "write"), $"user {Reads} read write:a write:some"),
        ("sender", "may = [write], " + Keys("prefix = a/", "read"), $"{OnlyA} {Writes} write compact"),
        ("keeper", "may = [compact, members], " + Keys("from = a/, to = a0", "read, write"),
            $"{OnlyA} compact members"),
        ("wide", Keys("from = \"\"", "read, write"), $"user {Reads} {Writes}"),
        ("scraper", "may = [monitor]", "user monitor"),
        ("nobody", "may = []", ""),
        ("unknown", null, ""),
        ("", null, ""),
    ];

    private readonly Dictionary<string, PaxiClient> _clients = [];

    public SharedStore() => Cluster = new TestCluster(1, $$"""
        algorithm = paxos, journal = memory, admin = off
        etcd-address."1.1" = "{{EtcdAddress}}"
        access.open-member-list = on
        {{string.Join('\n', Users.Where(static user => user.Settings is not null).Select(static user =>
            $"access.users.{user.Name} {{ token = {user.Name}, {user.Settings} }}"))}}
        """);

    public string EtcdAddress { get; } = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 });

    internal TestCluster Cluster { get; }

    public PaxiClient ClientOf(string user) => _clients.GetValueOrDefault(user) ?? (_clients[user] =
        new PaxiConnectionOptions { File = Cluster.ConfigurationFile, Token = user.Length > 0 ? user : null }
            .Connect());

    /// <summary>Tries an operation as every user, and checks that a denied one has changed no key.</summary>
    /// <param name="needs">The words that a user must have. A bar separates alternatives.</param>
    /// <param name="isDenied">Executes the operation as the given user.</param>
    /// <returns>The differences from the expected decisions.</returns>
    public async Task<List<string>> TryAllUsersAsync(string operation, string needs, Func<string, Task<bool>> isDenied)
    {
        var differences = new List<string>();
        var revision = await ResetAsync();
        foreach (var (name, settings, allows) in Users)
        {
            var held = (allows + (settings?.Contains("keys", StringComparison.Ordinal) == true ? " keys" : ""))
                .Split(' ');
            var denied = await isDenied(name);
            var hasChanged = (await ClientOf("admin").SendAsync(new GetStoreStatus())).Store!.Revision != revision;
            if (denied != needs.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                    .Any(need => !need.Split('|').Intersect(held).Any())
                || (denied && hasChanged))
            {
                differences.Add($"'{name}' is {(denied ? "denied" : "allowed")} (changed: {hasChanged}): {operation}");
            }

            revision = hasChanged ? await ResetAsync() : revision;
        }

        return differences;
    }

    /// <returns>The revision of the store.</returns>
    public async Task<long> ResetAsync()
    {
        var admin = ClientOf("admin");
        await Task.WhenAll(
            admin.SendAsync(new DeleteRange(KeyRange.All)),
            admin.SendAsync(new GrantLease(TimeSpan.FromHours(1)) { Id = LeaseOfA }),
            admin.SendAsync(new GrantLease(TimeSpan.FromHours(1)) { Id = LeaseOfB }));
        var value = "secret"u8.ToArray();
        Put[] puts =
        [
            new("a/k", value), new("b/k", value),
            new("a/e/1", value) { Lease = LeaseOfA }, new("b/e/2", value) { Lease = LeaseOfB },
        ];
        return (await admin.TransactIfAsync([], puts, [])).Revision;
    }

    public async Task InitializeAsync()
    {
        await Cluster.StartAsync(1);
        await Cluster.UntilAsync("revisions have begun", async () =>
            (await ClientOf("admin").SendAsync(new Scan(KeyRange.All))).Outcome == Outcome.Done);
    }

    public async Task DisposeAsync()
    {
        Http.Dispose();
        await Task.WhenAll(_clients.Values.Select(static client => client.DisposeAsync().AsTask()));
        await Cluster.DisposeAsync();
    }

    private static string Keys(string bounds, string may) => $"keys = [{{ {bounds}, may = [{may}] }}]";
}
