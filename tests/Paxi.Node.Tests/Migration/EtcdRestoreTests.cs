using System.Collections.Concurrent;
using System.Reflection;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Tests.Cli;
using Paxi.Protocols;
using Paxi.TestKit;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Migration;

/// <summary><c>paxi restore</c> with files of the installed etcd.</summary>
[Trait("Category", "etcd-users")]
public sealed class EtcdRestoreTests : CommandLineSpec
{
    [ProgramFact("etcd", "etcdctl")]
    public async Task Keys_revisions_and_leases_are_those_that_etcd_reported()
    {
        var samples = await EtcdSamples.GetAsync();
        foreach (var sample in new[] { samples.Empty, samples.Small, samples.Compacted, samples.Database })
        {
            await using var replica = await StartAsync();
            var ran = await RestoreAsync(sample.File);
            var leases = sample == samples.Empty ? 0 : 3;
            Assert.Equal(
                (0, $"restored {sample.Keys.Length} keys and {leases} leases of etcd at revision {sample.Revision}\n"),
                (ran.Status, ran.Out));
            Assert.Equal(sample != samples.Empty, ran.Error.Contains("1 user and 0 roles", StringComparison.Ordinal));
            Assert.Equal(sample.Keys, await KeysAsync(replica.Client));
            Assert.Equal(sample.Revision + 1, (await replica.Client.PutAsync(new Put("next", new byte[1]))).Revision);
        }
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_restored_lease_has_its_time_to_live_and_takes_its_keys_with_it()
    {
        await using var replica = await StartAsync();
        Assert.Equal(0, (await RestoreAsync((await EtcdSamples.GetAsync()).Small.File)).Status);
        var client = replica.Client;
        var before = await client.ScanAsync(KeyRange.All).ToListAsync();

        var lease = (LeaseResult)(await client.SendAsync(new GetLease(EtcdSamples.UnusedLease))).Store!;
        Assert.Equal(TimeSpan.FromHours(1), lease.TimeToLive);
        Assert.Contains(before, static entry => entry.Lease == EtcdSamples.NegativeLease);
        await client.SendAsync(new RevokeLease(EtcdSamples.NegativeLease));
        Assert.Equal(
            before.Where(static entry => entry.Lease != EtcdSamples.NegativeLease).Select(EtcdSamples.Describe),
            await KeysAsync(client));
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_restore_that_stopped_is_completed_with_overwrite()
    {
        var sample = (await EtcdSamples.GetAsync()).Compacted;
        await using var replica = await StartAsync();
        var full = new Reply { Outcome = Outcome.Failed, Error = "full", Store = new StoreRefusal(StoreFault.Full, 0) };
        Intercept(
            replica.Client, command => command is GrantLease { Id: EtcdSamples.Lease } ? Task.FromResult(full) : null);

        var stopped = await RestoreAsync(sample.File);
        Assert.Equal(1, stopped.Status);
        Assert.Contains("full; run it again with --overwrite", stopped.Error, StringComparison.Ordinal);
        Cluster.Store = replica.Client;
        Assert.Matches("has keys.* to resume", (await RestoreAsync(sample.File)).Error);

        var ran = await RestoreAsync(sample.File, "--overwrite", "--json");
        Assert.Equal((0, sample.Revision), (ran.Status, ran.Json.GetProperty("revision").GetInt64()));
        Assert.Equal(sample.Keys, await KeysAsync(replica.Client));
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_denied_restore_that_wrote_nothing_does_not_suggest_overwrite()
    {
        await using var replica = await StartAsync();
        var denied = new Reply { Outcome = Outcome.Failed, FailureKind = FailureKind.PermissionDenied, Error = "no" };
        Intercept(replica.Client, command =>
            command is RestoreEntries { Entries.Count: > 0 } ? Task.FromResult(denied) : null);

        var stopped = await RestoreAsync((await EtcdSamples.GetAsync()).Small.File);

        Assert.Equal(1, stopped.Status);
        Assert.EndsWith(" keys: no\n", stopped.Error, StringComparison.Ordinal);
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_repeated_restore_renews_the_leases_and_grants_those_again_that_have_expired()
    {
        var sample = (await EtcdSamples.GetAsync()).Small;
        await using var replica = await StartAsync();
        await RestoreAsync(sample.File);
        var renewed = new ConcurrentBag<long>();
        var expired = new Reply { Outcome = Outcome.Done, Store = new RenewResult([TimeSpan.Zero]) };
        Intercept(replica.Client, command =>
        {
            var id = (command as RenewLeases)?.Ids[0] ?? 0;
            renewed.Add(id);
            return id == EtcdSamples.Lease ? Task.FromResult(expired) : null;
        });

        var ran = await RestoreAsync(sample.File, "--overwrite");
        Assert.Equal(
            [EtcdSamples.NegativeLease, EtcdSamples.UnusedLease, EtcdSamples.Lease],
            renewed.Where(static id => id != 0).Order());
        Assert.Contains("; the store continues at revision", ran.Out, StringComparison.Ordinal);
        Assert.Equal(sample.Keys, await KeysAsync(replica.Client));
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task Keys_that_are_missing_are_reported()
    {
        var samples = await EtcdSamples.GetAsync();
        await using var replica = await StartAsync();

        // To the store, a lease that was never granted is one that has expired.
        var granted = new Reply { Outcome = Outcome.Done, Store = new StoreResult() };
        Intercept(replica.Client, command => command is GrantLease ? Task.FromResult(granted) : null);
        Assert.Contains("Keys are missing", (await RestoreAsync(samples.Small.File)).Error, StringComparison.Ordinal);
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task Overwrite_changes_nothing_after_a_client_has_written()
    {
        var sample = (await EtcdSamples.GetAsync()).Small;
        Func<string, Command>[] writes =
        [
            static key => new Put(key, "later"), static key => new DeleteRange(KeyRange.Of(key)),
            static _ => new Put("another key", "v"),
        ];
        foreach (var write in writes)
        {
            await using var replica = await StartAsync();
            Assert.Equal(0, (await RestoreAsync(sample.File)).Status);
            var entry = await replica.Client.ScanAsync(KeyRange.All).FirstAsync(static entry => entry.Lease == 0);
            var revision = (await replica.Client.SendAsync(write(entry.Key))).Store!.Revision;

            var ran = await RestoreAsync(sample.File, "--overwrite");

            Assert.Matches("(?s)^1 .*has been used.*new cluster", $"{ran.Status} {ran.Error}");
            Assert.Equal(revision, (await replica.Client.SendAsync(new GetStoreStatus())).Store!.Revision);
        }
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_restore_is_resumed_after_one_of_its_leases_has_ended()
    {
        var sample = (await EtcdSamples.GetAsync()).Small;
        await using var replica = await StartAsync();
        await RestoreAsync(sample.File);
        await replica.Client.SendAsync(new RevokeLease(EtcdSamples.NegativeLease));

        Assert.Equal(0, (await RestoreAsync(sample.File, "--overwrite")).Status);
        Assert.Equal(sample.Keys, await KeysAsync(replica.Client));
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task A_protocol_without_a_total_order_is_refused()
    {
        await using var replica = await StartAsync("wpaxos");
        var ran = await RestoreAsync((await EtcdSamples.GetAsync()).Small.File, "--overwrite");
        Assert.Equal(1, ran.Status);
        Assert.Contains("restore into a cluster of paxos", ran.Error, StringComparison.Ordinal);
    }

    [ProgramFact("etcd", "etcdctl")]
    public async Task Files_and_pipes_are_verified_with_and_without_gzip()
    {
        var samples = await EtcdSamples.GetAsync();
        foreach (var (sample, start) in new[]
            { (samples.Compacted, "the checksum is correct"), (samples.Database, "the file is complete, but has no") })
        {
            foreach (var bytes in new[] { sample.File, ExportFormTests.Gzip(sample.File) })
            {
                Input = bytes;
                var ran = await RunAsync("restore - --verify");
                Assert.StartsWith(start, ran.Out, StringComparison.Ordinal);
                Assert.Contains($": {sample.Keys.Length} keys and 3 leases", ran.Out, StringComparison.Ordinal);
                Assert.Equal(ran.Out, (await RestoreAsync(bytes, "--verify")).Out);
            }
        }
    }

    /// <summary>The cluster of these tests fails on any connection.</summary>
    [ProgramFact("etcd", "etcdctl")]
    public async Task Keys_that_Paxi_cannot_hold_and_damaged_files_are_refused_before_the_cluster_is_asked()
    {
        var samples = await EtcdSamples.GetAsync();
        var file = samples.Small.File;
        foreach (var (bytes, error) in samples.Refused.Concat([
            (file[..^1], "complete pages"), (file[..8192], "complete pages"),
            ([.. file[..^1], (byte)~file[^1]], "SHA-256 checksum does not match")]))
        {
            await File.WriteAllBytesAsync(PathOf("snapshot"), bytes);
            Assert.Contains(error, await ErrorOfAsync("restore", PathOf("snapshot")), StringComparison.Ordinal);
        }

        await File.WriteAllBytesAsync(PathOf("snapshot"), file);
        Assert.Contains(
            "only paxi restore", await ErrorOfAsync("import", PathOf("snapshot")), StringComparison.Ordinal);
    }

    [ProgramFact("etcd")]
    public async Task The_database_of_a_running_member_is_refused()
    {
        await using var etcd = new RealEtcd(FreePorts.Take(2));
        await etcd.UntilReadyAsync();
        Assert.Contains(
            "used by another process", await ErrorOfAsync("restore", etcd.DatabasePath), StringComparison.Ordinal);
    }

    private static async Task<List<string>> KeysAsync(IPaxiClient client) =>
        await client.ScanAsync(KeyRange.All).Select(EtcdSamples.Describe).ToListAsync();

    private void Intercept(IPaxiClient client, Func<Command, Task<Reply>?> answer)
    {
        Cluster.Store = DispatchProxy.Create<IPaxiClient, InterferenceTests.Interceptor>();
        var interceptor = (InterferenceTests.Interceptor)Cluster.Store;
        (interceptor.Inner, interceptor.Answer) = (client, answer);
    }

    private async Task<InMemoryReplica> StartAsync(string protocol = "paxos")
    {
        var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(protocol));
        Cluster.Store = replica.Client;
        Cluster.Algorithm = protocol;
        return replica;
    }

    private async Task<Ran> RestoreAsync(byte[] file, params string[] options)
    {
        await File.WriteAllBytesAsync(PathOf("snapshot"), file);
        return await RunAsync(["restore", PathOf("snapshot"), "--timeout", "60", .. options]);
    }
}
