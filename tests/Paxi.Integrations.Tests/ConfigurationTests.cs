using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Configuration;
using Xunit;

namespace Paxi.Integrations.Tests;

[Trait("Category", "medium")]
public sealed class ConfigurationTests(ReplicaFixture replica) : IClassFixture<ReplicaFixture>
{
    private readonly string _prefix = $"{Guid.NewGuid():N}";
    private readonly Line _line = new(replica.Client);
    private readonly ConcurrentQueue<Exception> _errors = new();

    [Fact]
    [Trait("Category", "processes")]
    public async Task KeysBelowThePrefixAreReadAndFollowedByAClientOfItsOwn()
    {
        await WriteAsync(("Mail/Host", "a"), ("Mail/Port", "25"), ("", "nameless"));
        await replica.Client.SetAsync(_prefix + "s/Other", "not below it");
        using var configuration = new ConfigurationManager();
        configuration.AddInMemoryCollection([new("Paxi:Replicas:1.1", replica.Address), new("Mail:Port", "1")]);
        configuration.AddPaxi(configuration.GetSection("Paxi"), _prefix);
        Assert.Equal(["Mail", "Paxi"], configuration.GetChildren().Select(section => section.Key));
        Assert.Equal(("a", "25"), (configuration["mail:host"], configuration["Mail:Port"]));

        await replica.Client.DeleteAsync($"{_prefix}/Mail/Port");
        await Eventually.TrueAsync(() => configuration["Mail:Port"] == "1");
    }

    [Fact]
    public async Task KeysOfAPerObjectProtocolAreReadAndFollowed()
    {
        await using var other = await TestKit.InMemoryReplica.StartAsync(Protocols.ProtocolList.Find("wpaxos"));
        await other.Client.SetAsync("app/a", "1");
        using var configuration = (ConfigurationRoot)new ConfigurationBuilder()
            .Add(new PaxiConfigurationSource { Client = other.Client, Prefix = "app" }).Build();
        Assert.Equal("1", configuration["a"]);
        await other.Client.SetAsync("app/b", "2");
        await Eventually.TrueAsync(() => configuration["b"] == "2");
        await other.Client.DeleteAsync("app/a");
        await Eventually.TrueAsync(() => configuration["a"] is null);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "processes")]
    public async Task WithoutCompleteScansOnlyAnOptionalPerObjectSourceStartsFollowsAndLaterReconciles(bool hangs)
    {
        await using var other = await TestKit.InMemoryReplica.StartAsync(Protocols.ProtocolList.Find("wpaxos"));
        await other.Client.SetAsync("app/a", "1");
        await other.Client.SetAsync("app/early", "1");
        var (log, watched, healed) = (new RecordingLoggers(), new TaskCompletionSource(), new TaskCompletionSource());
        var line = new Line(other.Client);
        line.Intercept = command => command switch
        {
            ReadChanges => SendAfterAsync(watched.Task, command),
            StoreCommand { Mode: ReadMode.Log } and not Scan when !healed.Task.IsCompleted =>
                hangs && _errors.IsEmpty ? SendAfterAsync(healed.Task, command) : Task.FromResult(Line.Lost),
            _ => null,
        };
        var timeout = TimeSpan.FromSeconds(hangs ? 3 : 60);
        Assert.Throws<InvalidOperationException>(
            () => Build(source => (source.Client, source.Prefix, source.LoadTimeout) = (line, "app", timeout)));
        using var configuration = Build(source => (source.Client, source.Prefix, source.LoggerFactory,
            source.LoadTimeout, source.Optional) = (line, "app", log, timeout, true));
        Assert.Equal(("1", "1"), (configuration["a"], configuration["early"]));
        Assert.Contains(log.Lines, static text => text.Contains("may be stale", StringComparison.Ordinal));

        // The watch never reports this delete.
        await other.Client.DeleteAsync("app/early");
        watched.SetResult();
        await Eventually.TrueAsync(() => configuration["early"] is null);
        await other.Client.SetAsync("app/b", "2");
        await other.Client.DeleteAsync("app/a");
        await Eventually.TrueAsync(() => configuration["b"] == "2" && configuration["a"] is null);

        var scans = 0;
        line.Intercept = command =>
        {
            Interlocked.Add(ref scans, command is StoreCommand { Mode: ReadMode.Log } ? 1 : 0);
            return null;
        };
        healed.SetResult();
        await Eventually.TrueAsync(() => scans > 0);

        async Task<Reply> SendAfterAsync(Task first, Command command)
        {
            await first;
            return await other.Client.SendAsync(command);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "processes")]
    public async Task WithoutCompleteScansAReloadTakesOnlyNewerKeysFromOneReplica(bool follows)
    {
        await using var quorum = await TestKit.InMemoryReplica.StartAsync(Protocols.ProtocolList.Find("wpaxos"));
        await using var lagging = await TestKit.InMemoryReplica.StartAsync(Protocols.ProtocolList.Find("wpaxos"));
        foreach (var key in new[] { "app/a", "app/b", "app/gone" })
        {
            await quorum.Client.PutAsync(new Put(key, "1"));
            await lagging.Client.PutAsync(new Put(key, "1"));
        }

        await quorum.Client.PutAsync(new Put("app/a", "2"));
        await quorum.Client.PutAsync(new Put("app/kept", "1"));
        await lagging.Client.PutAsync(new Put("app/b", "2"));
        await lagging.Client.DeleteAsync("app/gone");
        var line = new Line(quorum.Client);
        using var configuration = Build(source =>
            (source.Client, source.Prefix, source.Optional, source.ReloadOnChange) = (line, "app", true, follows));

        line.Intercept = command => command switch
        {
            { Mode: ReadMode.Any } => lagging.Client.SendAsync(command),
            ScanKeys => Task.FromResult(Line.Lost),
            _ => null,
        };
        configuration.Reload();
        Assert.Equal("a=2 b=2 kept=1", Shown());
        Assert.NotEmpty(_errors);
        if (follows)
        {
            await lagging.Client.PutAsync(new Put("app/b", "3"));
            await Eventually.TrueAsync(() => configuration["b"] == "3");
            Assert.Equal("a=2 b=3 kept=1", Shown());
        }

        string Shown() => string.Join(' ', configuration.GetChildren().Select(static one => $"{one.Key}={one.Value}"));
    }

    [Fact]
    public async Task AStoreThatRefusesWatchesIsPolled()
    {
        await using var other = await TestKit.InMemoryReplica.StartAsync(
            Protocols.ProtocolList.Find("wpaxos"), settings: "store.revisions = off");
        await other.Client.SetAsync("app/a", "1");
        using var configuration = Build(source => (source.Client, source.Prefix) = (other.Client, "app"));
        await Eventually.TrueAsync(() => !_errors.IsEmpty);
        await other.Client.SetAsync("app/a", "2");
        await Eventually.TrueAsync(() => configuration["a"] == "2");
    }

    [Fact]
    public async Task ItKeepsFollowingAfterAReloadThatSucceedsOrFails()
    {
        using var configuration = Build();
        await WriteAsync(("a", "1"));
        configuration.Reload();
        Assert.Equal("1", configuration["a"]);

        _line.IsCut = true;
        Assert.Throws<InvalidOperationException>(configuration.Reload);
        await WriteAsync(("a", "2"));
        _line.IsCut = false;
        await Eventually.TrueAsync(() => configuration["a"] == "2");
    }

    [Fact]
    public void WithATotalOrderOneReplicasCopyDoesNotSuffice()
    {
        _line.Intercept = command => command.Mode == ReadMode.Log ? Task.FromResult(Line.Lost) : null;
        Assert.Throws<InvalidOperationException>(() => Build());
    }

    [Fact]
    public async Task AChangeBetweenScanAndWatchIsNotMissed()
    {
        var written = new TaskCompletionSource();
        _line.Intercept = command => command is ReadChanges ? AfterAsync(written.Task, command) : null;
        using var configuration = Build();
        await WriteAsync(("a", "1"));
        written.SetResult();
        await Eventually.TrueAsync(() => configuration["a"] == "1");
    }

    [Fact]
    public async Task ATransactionIsSeenWhole()
    {
        using var configuration = Build();
        var seen = new ConcurrentQueue<(string? A, string? B)>();
        using var listening = ChangeToken.OnChange(configuration.GetReloadToken, () => seen.Enqueue((configuration["a"], configuration["b"])));
        for (var value = 1; value <= 30; value++)
        {
            await WriteAsync(("a", $"{value}"), ("b", $"{value}"));
        }

        await Eventually.TrueAsync(() => seen.Contains(("30", "30")));
        Assert.All(seen, pair => Assert.Equal(pair.A, pair.B));
    }

    [Fact]
    public async Task ARevisionOfSeveralPagesIsSeenWhole()
    {
        foreach (var keys in Enumerable.Range(0, 3000).Chunk(1000))
        {
            await WriteAsync([.. keys.Select(key => ($"{key}".PadRight(950, 'x'), ""))]);
        }

        using var configuration = Build();
        Assert.Equal(3000, configuration.GetChildren().Count());
        Assert.Contains(_line.Replies, reply => reply.Store is ScanResult { HasMore: true });

        var counts = new ConcurrentQueue<int>();
        using var listening = ChangeToken.OnChange(configuration.GetReloadToken, () => counts.Enqueue(configuration.GetChildren().Count()));
        await replica.Client.DeleteRangeAsync(KeyRange.Prefix(_prefix));
        await Eventually.TrueAsync(() => counts.Contains(0));
        Assert.Equal([0], counts);
        Assert.Contains(_line.Replies, reply => reply.Store is ChangesResult { NextIndex: > 0 });
    }

    [Fact]
    public async Task BehindTheHistoryItScansAgain()
    {
        await WriteAsync(("gone", "1"));
        _line.Intercept = command => command is ReadChanges ? Task.FromResult(Line.Lost) : null;
        using var configuration = Build();
        await replica.Client.DeleteAsync($"{_prefix}/gone");
        await WriteAsync(("a", "0"));
        await replica.Client.CompactAsync((await WriteAsync(("a", "1"))).Revision);
        _line.Intercept = null;
        await Eventually.TrueAsync(() => configuration["a"] == "1");
        Assert.Null(configuration["gone"]);
        Assert.Contains(_line.Replies, reply => reply.Store is StoreRefusal { Fault: StoreFault.Compacted });

        await WriteAsync(("a", "2"));
        await Eventually.TrueAsync(() => configuration["a"] == "2");
        Assert.Empty(_errors);
    }

    [Fact]
    public async Task AStoreThatWentBackIsReportedAndLoadedAgain()
    {
        await WriteAsync(("a", "1"));
        using var configuration = Build();
        await WriteAsync(("a", "2"));
        await Eventually.TrueAsync(() => configuration["a"] == "2");

        var empty = new Reply { Outcome = Outcome.Done, Store = new ChangesResult([], 2, 0) { Revision = 1 } };
        _line.Intercept = command => command is ReadChanges ? Task.FromResult(empty) : null;
        await Eventually.TrueAsync(() => !_errors.IsEmpty);
        _line.Intercept = null;
        await WriteAsync(("a", "3"));
        await Eventually.TrueAsync(() => configuration["a"] == "3");
        Assert.All(
            _errors, static error => Assert.Contains("the store was reset", error.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task OfKeysThatAreOneTheLastWrittenCounts()
    {
        await WriteAsync(("mail/host", "first"));
        await WriteAsync(("Mail:Host", "second"));
        using var configuration = Build();
        Assert.Equal("second", configuration["mail:host"]);
        await WriteAsync(("mail/host", "third"));
        await Eventually.TrueAsync(() => configuration["mail:host"] == "third");
        await replica.Client.DeleteAsync($"{_prefix}/mail/host");
        await Eventually.TrueAsync(() => configuration["mail:host"] == "second");
    }

    [Fact]
    public async Task WithoutTheStoreOnlyAnOptionalSourceStartsAndItCatchesUp()
    {
        await WriteAsync(("a", "1"));
        _line.IsCut = true;
        Assert.Contains(_prefix, Assert.Throws<InvalidOperationException>(() => Build()).Message);
        using var configuration = Build(source => source.Optional = true);
        Assert.Null(configuration["a"]);
        Assert.NotEmpty(_errors);
        _line.IsCut = false;
        await Eventually.TrueAsync(() => configuration["a"] == "1");
    }

    [Fact]
    public async Task FaultsAndTheLogOfItsOwnClientGoToTheApplicationsLogger()
    {
        var log = new RecordingLoggers();
        using var configuration = Build(source =>
        {
            source.Connection = new() { Replicas = { ["1.1"] = $"127.0.0.1:{Paxi.TestKit.Ports.FreePorts.Take(1).Single()}" } };
            (source.Client, source.Optional, source.LoadTimeout) = (null, true, TimeSpan.FromMilliseconds(50));
            source.LoggerFactory = log;
        });

        Assert.Contains($"Loading the configuration below '{_prefix}/' failed.", log.Lines);
        await Eventually.TrueAsync(() => log.Lines.Any(line => line.Contains("akka.tcp://", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task AListenerThatThrowsDoesNotEndReloading()
    {
        using var configuration = Build();
        using var listening = ChangeToken.OnChange(configuration.GetReloadToken, () => throw new FormatException("not valid"));
        await WriteAsync(("a", "1"));
        await Eventually.TrueAsync(() => !_errors.IsEmpty);
        await WriteAsync(("a", "2"));
        await Eventually.TrueAsync(() => configuration["a"] == "2");
    }

    [Fact]
    public async Task WithoutReloadOnChangeItReadsWhenItIsTold()
    {
        using var configuration = Build(source => source.ReloadOnChange = false);
        await WriteAsync(("a", "1"));
        Assert.Null(configuration["a"]);
        ((IConfigurationRoot)configuration).Reload();
        Assert.Equal("1", configuration["a"]);
        Assert.DoesNotContain(_line.Replies, reply => reply.Store is ChangesResult);
    }

    [Fact]
    public void AWrongSourceIsRefusedEvenIfOptional()
    {
        Assert.Contains("either Client", Assert.Throws<InvalidOperationException>(() => Build(source => source.Client = null)).Message);
        Assert.Contains("LoadTimeout", Assert.Throws<InvalidOperationException>(
            () => Build(source => (source.LoadTimeout, source.Optional) = (TimeSpan.Zero, true))).Message);
    }

    private ConfigurationRoot Build(Action<PaxiConfigurationSource>? adjust = null) => (ConfigurationRoot)new ConfigurationBuilder()
        .AddPaxi(source =>
        {
            (source.Client, source.Prefix, source.OnError, source.LoadTimeout) = (_line, _prefix, _errors.Enqueue, Eventually.WaitTimeout);
            adjust?.Invoke(source);
        })
        .Build();

    private Task<ConditionalResult> WriteAsync(params (string Key, string Value)[] pairs) =>
        replica.Client.TransactIfAsync([], [.. pairs.Select(pair => new Put($"{_prefix}/{pair.Key}", Encoding.UTF8.GetBytes(pair.Value)))]);

    private sealed class RecordingLoggers : ILoggerFactory, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose() => throw new NotSupportedException("The application disposes of its loggers.");

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => Lines.Enqueue(formatter(state, exception));
    }

    private async Task<Reply> AfterAsync(Task first, Command command)
    {
        await first;
        return await replica.Client.SendAsync(command);
    }
}
