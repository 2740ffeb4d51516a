using System.Diagnostics.CodeAnalysis;
using System.Text;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Integrations.Tests;
using Paxi.Integrations.Tests.Persistence;
using Paxi.Node.Cli;
using Paxi.Persistence;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Node.Tests.Hosting;

/// <summary>
/// Takes the data of real nodes back in every way, in a random order, and with the commands of the manual. Writers,
/// lock holders, watchers and a read model keep their numbers throughout, also when the protocol changes. The
/// events that get lost come from a writer whose clock is fast.
/// </summary>
[Trait("Category", "processes")]
[SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync of IAsyncLifetime.")]
public sealed class WaysBackTests(ITestOutputHelper output) : IAsyncLifetime
{
    /// <summary>Zone 3 decides the application's keys alone, so their writes are lost with it.</summary>
    private const string Regions = """
        grid.fz = 1
        placement = [{ prefix = "app", zones = [3], fz = 0 }]
        """;

    private readonly string _files = Directory.CreateTempSubdirectory("paxi-ways-back-").FullName;
    private readonly List<string> _saved = [];

    /// <summary>The last revision of each key, and the last fencing token of each lock.</summary>
    private readonly Dictionary<string, long> _numbers = [];

    private Random _random = null!;
    private TestCluster? _cluster;
    private ClusterAccess? _access;
    private int[] _nodes = [];
    private long _offset;
    private int _events;

    /// <summary>Whether a watch may fail, because the history was discarded since the last one.</summary>
    private bool _isReset;

    private enum Way
    {
        Restore,
        ImportIntoNewCluster,
        ImportInPlace,
        ColdCopy,
        LostZone,
    }

    public static TheoryData<int> Seeds => new(ExtendedRun.Seeds(1, 8).Select(static seed => (int)seed));

    private TestCluster Cluster => _cluster!;

    private bool HasTotalOrder => Cluster.Settings.Algorithm != "wpaxos";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await DiscardAsync();
        Directory.Delete(_files, recursive: true);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task No_number_is_issued_twice_or_skipped_silently(int seed)
    {
        _random = new Random(seed);
        var families = Shuffled([true, false]);
        await BootstrapAsync(families[1]);
        await WorkAsync();
        foreach (var hasTotalOrder in families)
        {
            // A file leads to the other kind of protocol.
            var files = Shuffled([Way.Restore, Way.ImportIntoNewCluster]);
            Way[] rest = [files[1], Way.ImportInPlace, Way.ColdCopy, .. hasTotalOrder ? [] : (Way[])[Way.LostZone]];
            foreach (var way in Shuffled(rest).Prepend(files[0]))
            {
                output.WriteLine($"{way} on {Cluster.Settings.Algorithm}");
                await (way switch
                {
                    Way.Restore => MoveAsync("backup", "restore", hasTotalOrder),
                    Way.ImportIntoNewCluster => MoveAsync("export", "import", hasTotalOrder),
                    Way.ImportInPlace => ImportInPlaceAsync(),
                    Way.ColdCopy => PutCopyBackAsync(),
                    _ => LoseZoneAsync(),
                });
                await WorkAsync();
            }
        }
    }

    private T[] Shuffled<T>(T[] items)
    {
        _random.Shuffle(items);
        return items;
    }

    /// <summary>The file may be an earlier one, of any protocol, that was put back before.</summary>
    private async Task MoveAsync(string save, string load, bool hasTotalOrder)
    {
        await SaveAsync(save);
        await WorkAsync(hasFastClock: true);
        await BootstrapAsync(hasTotalOrder);
        await RunAsync(load, _saved[_random.Next(_saved.Count)]);
        _isReset = true;
    }

    private async Task ImportInPlaceAsync()
    {
        await SaveAsync("export");
        await WorkAsync(hasFastClock: true);
        await RunAsync("delete", "app/", "--prefix");
        await RunAsync("import", _saved[^1]);
    }

    private async Task PutCopyBackAsync()
    {
        var copy = Path.Combine(Cluster.Directory, "copy");
        await RestartAsync(() =>
        {
            foreach (var file in Directory.GetFiles(Cluster.Data, "*", SearchOption.AllDirectories))
            {
                var target = Path.Combine(copy, Path.GetRelativePath(Cluster.Data, file));
                Directory.CreateDirectory(Path.GetDirectoryName(target)!);
                File.Copy(file, target);
            }
        });
        await WorkAsync(hasFastClock: true);
        await RestartAsync(() =>
        {
            Directory.Delete(Cluster.Data, recursive: true);
            Directory.Move(copy, Cluster.Data);
        });
        await RunAsync("bump-revision");
        _isReset = true;
    }

    private async Task LoseZoneAsync()
    {
        await RunAsync("partition", "600", "3.1");
        await WorkAsync(new ReplicaId(3, 1));
        await Cluster.AbortAsync(3);
        _nodes = [1, 2];
        await RunAsync("leave", "3", "--accept-loss", "--lock-ttl", "0");
    }

    private async Task WorkAsync(ReplicaId? at = null, bool hasFastClock = false)
    {
        var client = await _access!.ConnectAsync(at, default);

        // This key keeps the store from being empty when the prefix is deleted.
        await client.SetAsync("app-neighbor", "kept");
        for (var rounds = _random.Next(1, 4); rounds > 0; rounds--)
        {
            await Task.WhenAll(WriteAsync(client, "app/a"), WriteAsync(client, "app/b"));
            await using var held = await client.AcquireLockAsync("app/job").WaitAsync(Eventually.WaitTimeout);
            Grow("app/job", held.Fence);
        }

        _isReset = false;
        if (HasTotalOrder)
        {
            await PersistAndProjectAsync(client, hasFastClock);
        }
    }

    /// <summary>A watcher resumes after the last revision, and must get the write or learn of the reset.</summary>
    private async Task WriteAsync(IPaxiClient client, string key)
    {
        var value = Guid.NewGuid().ToString();
        var revision = (await client.PutAsync(new Put(key, Encoding.UTF8.GetBytes(value)))).Revision;
        var last = Grow(key, revision);
        try
        {
            using var timeout = new CancellationTokenSource(Eventually.WaitTimeout);
            var change = await client.WatchAsync(KeyRange.Of(key), last == 0 ? revision : last + 1, timeout.Token)
                .FirstAsync(change => change.Revision >= revision);
            Assert.Equal((revision, value), (change.Revision, change.Entry?.Text));
        }
        catch (StoreRefusedException refused) when (refused.IsReset && _isReset)
        {
            // The watcher has not missed anything silently.
        }
    }

    private long Grow(string name, long number)
    {
        lock (_numbers)
        {
            var last = _numbers.GetValueOrDefault(name);
            Assert.True(number > last && number < 1L << 53, $"{name} got {number} after {last}");
            _numbers[name] = number;
            return last;
        }
    }

    /// <summary>The application starts anew, and its read model resumes from the saved offset.</summary>
    private async Task PersistAndProjectAsync(IPaxiClient client, bool hasFastClock)
    {
        var scheduler = hasFastClock ? typeof(FastClockScheduler) : typeof(HashedWheelTimerScheduler);
        await using var application = await Application.StartAsync(akka => akka
            .AddHocon($"akka.scheduler.implementation = \"{scheduler.AssemblyQualifiedName}\"", HoconAddMode.Prepend)
            .WithPaxiPersistence(new PaxiPersistenceOptions { Client = client, Prefix = "app/journal/" }));
        var entity = await application.RecoverAsync($"cart-{_random.Next(2)}");
        string[] events = [.. Enumerable.Range(0, _random.Next(1, 4)).Select(_ => $"event {++_events}")];
        foreach (var text in events)
        {
            await entity.PersistAsync(new Tagged(text, ["cart"]));
        }

        var seen = await application.TaggedAsync("cart", Offset.Sequence(_offset));
        Assert.Equal(events, seen.Select(static envelope => (string)envelope.Event));
        _offset = ((Sequence)seen[^1].Offset).Value;
    }

    private async Task SaveAsync(string verb)
    {
        _saved.Add(Path.Combine(_files, $"{_saved.Count}.{verb}"));
        await RunAsync(verb, _saved[^1]);
    }

    private async Task BootstrapAsync(bool hasTotalOrder)
    {
        await DiscardAsync();
        var algorithm = !hasTotalOrder ? $"wpaxos\n{Regions}" : _random.Next(2) == 0 ? "paxos" : "raft";
        _nodes = hasTotalOrder ? [1] : [1, 2, 3];
        _cluster = new TestCluster(_nodes.Length, $"algorithm = {algorithm}", zoneSize: 1);
        await StartAsync();
    }

    private async Task RestartAsync(Action whileStopped)
    {
        await StopAsync();
        whileStopped();
        await StartAsync();
    }

    private async Task StartAsync()
    {
        await Cluster.StartAsync(_nodes);
        _access = new ClusterAccess(Cluster.Settings);
        await (await _access.ConnectAsync(null, default)).GetAsync("app/a", ReadMode.Log);
    }

    private async Task StopAsync()
    {
        await (_access?.DisposeAsync() ?? default);
        await Task.WhenAll(_nodes.Select(Cluster.AbortAsync));
    }

    private async Task DiscardAsync()
    {
        if (_cluster is not null)
        {
            await StopAsync();
            await _cluster.DisposeAsync();
            (_cluster, _access) = (null, null);
        }
    }

    private async Task RunAsync(params string[] arguments)
    {
        using var error = new StringWriter();
        var context = new CliContext(Stream.Null, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => new ClusterAccess(Cluster.Settings),
        };
        Assert.True(await PaxiCommandLine.RunAsync(arguments, context) == 0, $"{error}");
        Assert.DoesNotContain("ahead", $"{error}", StringComparison.Ordinal);
    }
}
