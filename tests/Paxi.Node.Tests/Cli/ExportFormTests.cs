using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>What <c>restore</c> and <c>import</c> accept and refuse, seen through <c>restore --verify</c>.</summary>
public sealed class ExportFormTests : CommandLineSpec
{
    private const string Header = """{"paxi_export":1,"revision":2}""" + "\n";
    private const string Entry = """{"key":"k","value":"v"}""" + "\n";
    private const string End = """{"end":true,"count":1}""" + "\n";

    private static byte[] Backup
    {
        get
        {
            var text = """{"paxi_export":1,"revision":2,"checksum":"sha256"}""" + "\n" + Entry + End;
            var padded = Encoding.UTF8.GetBytes(text.PadRight(512, '\n'));
            return [.. padded, .. SHA256.HashData(padded)];
        }
    }

    internal static byte[] Gzip(byte[] bytes)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionMode.Compress))
        {
            gzip.Write(bytes);
        }

        return packed.ToArray();
    }

    [Fact]
    public async Task A_backup_is_verified_without_a_cluster()
    {
        foreach (var bytes in new[] { Backup, Gzip(Backup), [.. Gzip(Backup[..100]), .. Gzip(Backup[100..])] })
        {
            await File.WriteAllBytesAsync(PathOf("backup"), bytes);
            var ran = await RunAsync("restore", PathOf("backup"), "--verify");
            Assert.Equal((0, "the checksum is correct: 1 key at revision 2\n"), (ran.Status, ran.Out));
        }

        Assert.Equal(0, Cluster.Disposed);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_backup_that_is_cut_or_changed_anywhere_is_refused_with_and_without_gzip()
    {
        for (var at = 0; at < Backup.Length; at += at is > 110 and < 500 ? 50 : 1)
        {
            var changed = Backup;
            changed[at] ^= 1;
            foreach (var bytes in new[] { Backup[..at], Gzip(Backup[..at]), changed })
            {
                Input = bytes;
                await ErrorOfAsync("restore", "-", "--verify");
            }
        }

        Input = Gzip(Backup);
        Input[^6] ^= 1;
        Assert.Contains("gzip data is damaged", await RefusalAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("null", 0)]
    [InlineData("0", 0)]
    [InlineData("\"\"", 0)]
    [InlineData("\"0\"", 0)]
    [InlineData("\"10\"", 1)]
    [InlineData("7587861234567890123", 1)]
    public async Task Only_a_lease_with_an_id_counts_and_empty_lines_are_skipped(string lease, int leased)
    {
        var entry = $$"""{"key":"k","value":"v","create_revision":"2","mod_revision":2,"lease":{{lease}}}""";
        Input = Encoding.UTF8.GetBytes($"\n{Header} \r\n{entry}\n\n{End}{new string('\n', 1000)}");
        var json = (await RunAsync("restore - --verify --json")).Json;
        Assert.Equal((1, leased), (json.GetProperty("keys").GetInt32(), json.GetProperty("leased").GetInt32()));
        Assert.False(json.GetProperty("checksum").GetBoolean());
    }

    [Theory]
    [InlineData("""{"paxi_export":2}""", "line 1: it has format 2, and this version reads 1")]
    [InlineData("""{"paxi_export":1}""", "line 1: \"revision\" is missing")]
    [InlineData("[]", "line 1: it is an array")]
    [InlineData("{\n  \"paxi_export\": 1\n}", "line 1: its JSON is incomplete; each object must be on one line")]
    [InlineData("key,value\n", "line 1: it is not JSON at byte 1; an export begins with")]
    [InlineData(Entry + End, "line 1: it is not a header")]
    [InlineData("""{"header":{"revision":7},"kvs":[]}""", "it is the JSON output of etcdctl")]
    [InlineData(Header + End, "line 2: \"count\" is 1, but the number of keys in the file is 0")]
    [InlineData(Header + Entry, "it is truncated: the line with \"end\" is missing after line 2")]
    [InlineData(Header + """{"key":"k","val""", "it is truncated or damaged in line 2, its last")]
    [InlineData(Header + "\n" + """{"key":"","value":""}""", "line 3: a key has 1 to 4096 bytes, and this one has 0")]
    [InlineData(Header + """{"key":"\ud800","value":""}""", "line 2: \"key\" has half of a surrogate pair")]
    [InlineData(Header + """{"key":"k","value_base64":"!"}""", "line 2: \"value_base64\" is not Base64")]
    [InlineData(Header + """{"key":"k","value":"a","value_base64":"Yg=="}""", "and \"value_base64\" differ")]
    [InlineData(Header + """{"key":"k","value":5}""", "line 2: \"value\" is a number; it must be a string")]
    [InlineData(Header + """{"key":"k"}""", "line 2: \"value\" is missing")]
    [InlineData(Header + """{"key":"k","value":"","lease":true}""", "line 2: \"lease\" is true")]
    [InlineData(Header + """{"key":"k","value":"","ttl":0}""", "line 2: \"ttl\" must be from 1 to")]
    [InlineData(Header + """{"key":"k","value":"","ttl":-1}""", "line 2: \"ttl\" must be a whole number")]
    [InlineData(Header + """{"key":"k","value":"","ttl":"60"}""", "line 2: \"ttl\" is a string")]
    [InlineData(Header + """{"key":"k","value":"","TTL":60}""", "line 2: the field TTL is unknown")]
    [InlineData(Header + """{"key":"k","value":"","ttl":1,"ttl":2}""", "line 2: \"ttl\" occurs twice")]
    [InlineData(
        Header + """{"key":"a","value":"","lease":"1","ttl":3}""" + "\n"
        + """{"key":"b","value":"","lease":"1","ttl":9}""",
        "line 3: the lease 1 has another \"ttl\"")]
    [InlineData(Header + """{"key":"k","value":"é"}""", "line 2: the text is not UTF-8")]
    [InlineData(Header + Entry + End + Header, "line 4 follows the line with \"end\", which is line 3")]
    public async Task A_refusal_names_the_line_and_the_cause(string text, string error)
    {
        Input = Encoding.Latin1.GetBytes(text);
        Assert.Contains(error, await RefusalAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("28B52FFD", "decompress it if its format is not gzip")]
    [InlineData("7B0022007000", "line 1: it is neither UTF-8 nor UTF-16 with a byte-order mark; save the file")]
    [InlineData("FFFE7B0000D82200", "its UTF-16 text is damaged")]
    [InlineData("00000000000000000400000000000000EDDA0CED02000000" + "0000000000000000", "etcd database is truncated")]
    public async Task Another_kind_of_file_is_named(string head, string error)
    {
        foreach (var bytes in new[] { Convert.FromHexString(head), Gzip(Convert.FromHexString(head)) })
        {
            Input = bytes;
            Assert.Contains(error, await RefusalAsync(), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("key,value\n")]
    [InlineData(Entry + End)]
    public async Task Restore_names_the_formats_that_it_reads(string text)
    {
        var path = Write("unknown", text);
        const string Formats = "it is not a Paxi backup or export, or an etcd snapshot (line 1: ";
        Assert.StartsWith($"paxi restore: {path}: {Formats}", await ErrorOfAsync("restore", path));
        Assert.StartsWith($"paxi restore: {path}: {Formats}", await ErrorOfAsync("restore", path, "--verify"));
    }

    [Fact]
    public async Task A_truncated_backup_is_not_called_an_unknown_format()
    {
        Input = Encoding.UTF8.GetBytes(Header + Entry);
        Assert.StartsWith("paxi restore: standard input: it is truncated", await RefusalAsync());
    }

    private Task<string> RefusalAsync() => ErrorOfAsync("restore", "-", "--verify");
}
