using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Xunit;

namespace Paxi.Processes.Tests.Etcd;

/// <summary>The unmodified <c>etcdctl</c>. What is expected of it is what it prints with etcd 3.5.16.</summary>
[Collection(EtcdCluster.Collection)]
public sealed class EtcdctlTests(EtcdCluster cluster)
{
    [EtcdctlFact]
    public async Task Put_get_and_del_with_their_options()
    {
        var first = await RevisionAsync("put k/a 3");
        await ExpectAsync(
            ("put k/b 1", "OK"), ("put k/c 2", "OK"), ("put k/a 4 --prev-kv", "OK k/a 3"), ("put k/a --ignore-value", "OK"),
            ("get k/a", "k/a 4"), ("get k/none", ""), ("get k/a k/c", "k/a 4 k/b 1"), ("get k/ --prefix --keys-only", "k/a k/b k/c"),
            ("get k/b --from-key --limit 2 --print-value-only", "1 2"), ($"get k/ --prefix --rev {first}", "k/a 3"),
            ("get k/ --prefix --order DESCEND --limit 1", "k/c 2"), ("get k/ --prefix --keys-only --sort-by VALUE", "k/b k/c k/a"),
            ("get k/ --prefix --keys-only --sort-by MODIFY", "k/b k/c k/a"),
            ("get k/ --prefix --keys-only --sort-by CREATE --order DESCEND", "k/c k/b k/a"),
            ("get k/ --prefix --keys-only --sort-by VERSION --order DESCEND --limit 1", "k/a"),
            ("get k/b --consistency s --hex", @"\x6b\x2f\x62 \x31"));
        Assert.Contains(
            $"\"CreateRevision\" : {first} \"ModRevision\" : {first + 4} \"Version\" : 3", await SayAsync("get k/a -w fields"));
        Assert.Equal("4", await cluster.Processes.GetAsync(0, "/k%2Fa"));
        await ExpectAsync(("del k/none", "0"), ("del k/a --prev-kv", "1 k/a 4"), ("del k/ --prefix", "2"), ("get k/ --prefix", ""));
    }

    [EtcdctlFact]
    public async Task Errors_are_those_that_it_knows()
    {
        await SayAsync("put e/a 1");
        var revision = await RevisionAsync("put e/a 2");
        await ExpectAsync(($"compaction {revision}", $"compacted revision {revision}"));

        await FailsAsync($"get e/a --rev {revision - 1}", "Error: etcdserver: mvcc: required revision has been compacted");
        await FailsAsync(
            $"watch e/a --rev {revision - 1}", "watch was canceled (etcdserver: mvcc: required revision has been compacted)");
        await FailsAsync("get e/a --rev 999999999", "Error: etcdserver: mvcc: required revision is a future revision");
        await FailsAsync("put e/a 1 --lease 7777777", "Error: etcdserver: requested lease not found");
        await FailsAsync("put e/none --ignore-value", "Error: etcdserver: key not found");
        await FailsAsync("watch e/z e/a", "watch was canceled (mvcc: watcher range is empty)");
        await FailsAsync(
            "member remove 10001", "code = Unimplemented desc = paxi: to remove a replica, use paxi leave or paxi remove");
    }

    [EtcdctlFact]
    public async Task A_transaction_goes_one_way_or_the_other()
    {
        const string swap = "value(\"t/a\") = \"1\"\ncreate(\"t/b\") = \"0\"\n\nput t/b 2\ndel t/a\n\nget t/b\n\n";
        await SayAsync("put t/a 1");

        Assert.Equal("SUCCESS OK 1", await SayAsync("txn", swap));
        Assert.Equal("FAILURE t/b 2", await SayAsync("txn", swap));
    }

    [EtcdctlFact]
    public async Task A_watch_tells_the_past_and_what_comes()
    {
        var revision = await RevisionAsync("put w/a 1");
        using var watch = Start($"watch w/ --prefix --prev-kv --rev {revision}");
        Assert.Equal("PUT w/a 1", await watch.ReadAsync(3));

        await ExpectAsync(("put w/a 2", "OK"), ("put x 0", "OK"), ("del w/a", "1"));

        Assert.Equal("PUT w/a 1 w/a 2 DELETE w/a 2 w/a ", await watch.ReadAsync(10));
    }

    [EtcdctlFact]
    public async Task A_lease_is_kept_alive_listed_and_revoked_and_another_ends_by_itself()
    {
        var least = await SayAsync("lease grant 1");
        Assert.EndsWith("granted with TTL(2s)", least, StringComparison.Ordinal);
        var (lease, brief) = ((await SayAsync("lease grant 600")).Split(' ')[1], least.Split(' ')[1]);
        await ExpectAsync(
            ($"put l/a 1 --lease {lease}", "OK"), ("put l/a 2 --ignore-lease", "OK"),
            ($"lease keep-alive --once {lease}", $"lease {lease} keepalived with TTL(600)"));
        Assert.Matches(
            @"granted with TTL\(600s\), remaining\(\d+s\), attached keys\(\[l/a\]\)",
            await SayAsync($"lease timetolive {lease} --keys"));
        Assert.Contains(lease, await SayAsync("lease list"));
        await ExpectAsync(
            ($"lease revoke {lease}", $"lease {lease} revoked"), ("get l/a", ""),
            ($"lease timetolive {lease}", $"lease {lease} already expired"),
            ($"lease keep-alive {lease}", $"lease {lease} expired or revoked."));

        await cluster.Processes.UntilAsync(
            "it ends", async () => await SayAsync($"lease timetolive {brief}") == $"lease {brief} already expired");
    }

    [EtcdctlFact]
    public async Task A_lock_goes_to_the_next_when_its_lease_ends()
    {
        using var holder = Start("lock m");
        var key = await holder.ReadAsync(1);
        using var next = Start("lock m echo mine");
        await cluster.Processes.UntilAsync(
            "it waits", async () => (await SayAsync("get m/ --prefix --keys-only")).Split(' ').Length == 2);

        await SayAsync($"lease revoke {key[2..]}");

        Assert.Equal("mine", (await next.EndAsync()).Output);
    }

    [EtcdctlFact]
    public async Task An_election_has_one_leader_after_the_other()
    {
        using var one = Start("elect boss one");
        var key = await one.ReadAsync(1);
        using Etcdctl two = Start("elect boss two"), listener = Start("elect --listen boss");
        Assert.Equal($"{key} one", await listener.ReadAsync(2));

        await SayAsync($"lease revoke {key[5..]}");

        Assert.EndsWith(" two", await two.ReadAsync(2));
        Assert.EndsWith(" two", await listener.ReadAsync(2));
    }

    [EtcdctlFact]
    public async Task Members_status_and_health()
    {
        var leader = await cluster.Processes.UntilLeaderAsync();
        Assert.Matches(
            $"^10001, started, 1.1, akka.tcp://[^ ]+, {cluster.Endpoints[0]}, false 10002, .* 10003, ",
            await SayAsync("member list"));
        Assert.Matches(
            $@"{cluster.Endpoints[leader]}, 1000{leader + 1}, 3\.6\.0, [^,]+, true, false",
            await SayAsync("endpoint status --cluster"));
        using var health = Start("endpoint health --cluster");
        var (status, output, errors) = await health.EndAsync();
        Assert.Equal((0, 3), (status, (output + errors).Split("is healthy").Length - 1));
        await ExpectAsync(("alarm list", ""), ("defrag", $"Finished defragmenting etcd member[{cluster.Endpoints[1]}]"));
    }

    [EtcdctlFact]
    public async Task A_snapshot_is_an_export_with_its_checksum()
    {
        var path = Path.Combine(cluster.Processes.Directory, "snapshot.db");
        await SayAsync("put s/a kept");

        Assert.Equal($"Snapshot saved at {path}", await SayAsync($"snapshot save {path}"));

        var file = await File.ReadAllBytesAsync(path);
        Assert.Equal(SHA256.HashData(file[..^32]), file[^32..]);
        var lines = Encoding.UTF8.GetString(file[..^32]).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Contains("""{"key":"s/a","value":"kept"}""", lines);
        Assert.Equal($$"""{"end":true,"count":{{lines.Length - 2}}}""", lines[^1]);
    }

    private Etcdctl Start(string line, string input = "") => new(cluster.Endpoints[1], line.Split(' '), input);

    private async Task<string> SayAsync(string line, string input = "")
    {
        using var etcdctl = Start(line, input);
        var (status, output, errors) = await etcdctl.EndAsync();
        Assert.True(status == 0, $"{line}: {errors}\n{cluster.Processes}");
        return output;
    }

    private async Task ExpectAsync(params (string Line, string Output)[] steps)
    {
        foreach (var step in steps)
        {
            Assert.Equal(step, (step.Line, await SayAsync(step.Line)));
        }
    }

    private async Task FailsAsync(string line, string error)
    {
        using var etcdctl = Start(line);
        var (status, _, errors) = await etcdctl.EndAsync();
        Assert.Contains(error, errors);
        Assert.NotEqual(0, status);
    }

    private async Task<long> RevisionAsync(string line)
    {
        using var json = JsonDocument.Parse(await SayAsync($"{line} -w json"));
        return json.RootElement.GetProperty("header").GetProperty("revision").GetInt64();
    }
}
