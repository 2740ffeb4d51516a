using System.Text;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The verdicts of <c>paxi check</c> on files as people and other programs save them.</summary>
public sealed class SavedHistoryTests : IDisposable
{
    private const string Json = """
        {"client":1,"op":"set","key":"k","value":"café","ok":true,"start":0,"end":1}
        {"client":1,"op":"set","key":"k","value":"cafè","ok":true,"start":2,"end":3}
        {"client":1,"op":"get","key":"k","result":"café","ok":true,"start":4,"end":5}
        """;

    private const string Benchmark = """
        <nil>,0,0.000100,0.000900
        55,<nil>,0.001000,1.002000
        PerSecond 500.900000 2
        66,<nil>,1.100000,9223372036.854776
        <nil>,0,1.150000,9223372036.854776
        <nil>,66,1.200000,1.300000

        """;

    private readonly string _file = Path.GetTempFileName();
    private readonly StringWriter _said = new();

    public void Dispose()
    {
        File.Delete(_file);
        File.Delete(_file + ".html");
    }

    [Theory]
    [InlineData("k,café,,0,1\nk,cafè,,2,3\nk,,café,4,5")]
    [InlineData(Json)]
    [InlineData("# recorded today\n" + Json + "\n// the end")]
    [InlineData("\"k\";\"café\";\"\";\"0\";\"1\"\n;;;;\nk;cafè;;2;3;;\nk;;café;4;5")]
    [InlineData("\tStart\tEnd\tKey\tInput\tOutput\n0\t0\t1\tk\tcafé\t\n1\t2\t3\tk\tcafè\t\n2\t4\t5\tk\t\tcafé")]
    [InlineData("# a, b\n#k,a;café,,0,1\n#k,a;cafè,,2,3\n#k,,a;café,4,5")]
    [InlineData("k,\"a,\ncafé\",,0,1\nk,\"a,\ncafè\",,2,3\nk,,\"a,\ncafé\",4,5")]
    public void The_verdict_is_the_same_however_the_file_is_saved(string stale)
    {
        var good = stale.Remove(stale.LastIndexOf('é'), 1).Insert(stale.LastIndexOf('é'), "è");
        Encoding[] encodings = [new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode];
        foreach (var encoding in encodings)
        {
            foreach (var end in new[] { "\n", "\r\n", "\r" })
            {
                Assert.Equal(
                    (1, 0),
                    (Check(stale.ReplaceLineEndings(end), encoding), Check(good.ReplaceLineEndings(end), encoding)));
            }
        }
    }

    [Theory]
    [InlineData("k,\"a\",,0,1\nk,,a,2,3", 0)]
    [InlineData("k,\"a \",,0,1\nk,,a,2,3", 1)]
    [InlineData("k,a\u00A0,,0,1\nk,,a,2,3", 1)]
    [InlineData("k,\"a\r\nb\",,0,1\nk,,\"a\nb\",2,3", 1)]
    [InlineData("k,a,,0,9223372036854775807\nk,,,2,3\nk,,a,4,5", 0)]
    [InlineData("k,a,,0,1\nk,,a,2,3\ntotal,,,4,5", 0)]
    [InlineData("# say \"a\", twice\nk,a,,0,1\n\uFEFFk,,a,2,3", 0)]
    [InlineData("sep=,\nk,a;b;c;d;e;f,,0,1\nk,,a;b;c;d;e;f,2,3", 0)]
    [InlineData("// recorded today\n  # by hand\nk,a,,0,1\nk,,a,2,3", 0)]
    [InlineData("//k,a,,0,1\n//k,,,2,3", 1)]
    [InlineData("key,start,end,input,output\nk,0,1,a,\n# a, b, c, d, e\n#k,0,1,a,\n#k,2,3,,b", 1)]
    [InlineData("k,a,a,0,1\nk,,a,2,3", 0)]
    [InlineData(Benchmark, 0)]
    public void Values_are_what_the_file_says(string text, int status) =>
        Assert.Equal(status, Check(text, Encoding.UTF8));

    [Fact]
    public void Without_keys_a_violation_counts_only_for_one_key()
    {
        Assert.Equal(CheckCommand.Undecided, Check(Benchmark + "<nil>,55,1.400000,1.500000", Encoding.UTF8));
        Assert.Contains("--one-key", _said.ToString(), StringComparison.Ordinal);
        Assert.Equal(CheckCommand.Violation, CheckCommand.Run(_file, json: false, oneKey: true, _said, _said));
    }

    [Theory]
    [InlineData("", "the file has no operations")]
    [InlineData("key,input,output,start,end\n", "the file has no operations")]
    [InlineData("k,a,,0,9223372036854775807", "no operation succeeded")]
    [InlineData("""{"client":1,"op":"get","key":"k","ok":false,"start":0,"end":1}""", "no operation succeeded")]
    [InlineData("{:process 0, :type :invoke, :f :write, :value 1}", "no operation succeeded")]
    [InlineData("k,a,failed,0,1", "line 1: a write has the output \"failed\"")]
    [InlineData("key,input,output,,start,end\nk,a,,0,0,1", "line 2: column 4 has no name, but holds \"0\"")]
    [InlineData(",key,input,output,start,end\nfail,k,a,,0,1", "line 2: column 1 has no name")]
    [InlineData("[\n" + Json + "]", "line 1: a JSON array")]
    [InlineData("{\n\"client\":1}", "line 1: an object over several lines")]
    [InlineData("key,input,output,start,end,ok\nk,a,,0,1,false", "line 1: unexpected column \"ok\"")]
    [InlineData("k,a,,0,1\nk,,a,2,3\nTotal,,,2,4", "line 3: this looks like a row of totals")]
    [InlineData("key;input;output;start;end\nSumme;0;0;0;0", "line 2: this looks like a row of totals")]
    [InlineData("k,a,,0,1\nk,,é,2,3", "line 2: it is neither UTF-8 nor UTF-16 with a byte-order mark; save")]
    [InlineData("k,a;b;c;d;e;f,,0,1",
        "line 1: 6 fields; expected a JSON object or key,input,output,start,end. The detected separator is ';'")]
    [InlineData("k;a,b,c,d,0;;10;20\nk;;a,b,c,d,0;30;40",
        "line 1: start is 'd'; expected an integer number of nanoseconds. The detected separator is ','")]
    [InlineData(Json, "line 1: it is neither UTF-8 nor")]
    [InlineData("\"\0k\0\"\0,\0", "line 1: it is neither UTF-8 nor")]
    [InlineData("\u00FF\u00FEk\0\0\u00D8,\0", "it is neither UTF-8 nor")]
    [InlineData("55;;0,001;1,002\n;55;1,1;1,2", "line 1: start is '0,001'; expected seconds, such as 1.5")]
    public void What_gives_no_verdict_says_why(string text, string cause)
    {
        Assert.Equal(CheckCommand.BadFile, Check(text, Encoding.Latin1));
        Assert.StartsWith($"{_file}: {cause}", _said.ToString(), StringComparison.Ordinal);
    }

    private int Check(string text, Encoding encoding)
    {
        File.WriteAllText(_file, text, encoding);
        return CheckCommand.Run(_file, json: false, _said, _said);
    }
}
