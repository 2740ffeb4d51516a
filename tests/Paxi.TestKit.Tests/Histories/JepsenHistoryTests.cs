using System.Text;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;
using Xunit;

namespace Paxi.TestKit.Tests.Histories;

/// <summary>Jepsen's register histories. A test writes an entry as its process, type, f and value.</summary>
public sealed class JepsenHistoryTests
{
    private const string Wrote1 = "0 invoke write 1|0 ok write 1|";
    private const string WroteA1 = "0 invoke write 1 :key :a|0 ok write 1 :key :a|";

    [Theory]
    // A register starts as nil, and a read of nil is an answer like any other.
    [InlineData(Verdict.Yes, "0 invoke read nil|0 ok read nil|0 invoke cas [nil 1]|0 ok cas [nil 1]")]
    [InlineData(Verdict.No, Wrote1 + "1 invoke read nil|1 ok read nil")]
    [InlineData(Verdict.Yes, Wrote1 + "0 invoke write nil|0 ok write nil|1 invoke read nil|1 ok read nil")]
    // A failure has no effect, and says nothing about the value.
    [InlineData(Verdict.No, "0 invoke write 1|1 invoke read nil|1 ok read 1|0 fail write 1")]
    [InlineData(Verdict.Yes, Wrote1 + "0 invoke cas [1 2]|0 fail cas [1 2]|1 invoke read nil|1 ok read 1")]
    [InlineData(Verdict.No, Wrote1 + "0 invoke cas [2 3]|0 ok cas [2 3]")]
    // An unknown outcome takes effect at any time after its invocation, or never.
    [InlineData(Verdict.Yes,
        "0 invoke write 1|0 info write :timeout|1 invoke read nil|1 ok read nil|1 invoke read nil|1 ok read 1")]
    [InlineData(Verdict.Yes, Wrote1 + "0 invoke cas [1 2]|1 invoke read nil|1 ok read 2")]
    [InlineData(Verdict.No, "1 invoke read nil|1 ok read 1|0 invoke write 1|0 info write 1")]
    // Keys are independent, and the pair of a plain cas has no key.
    [InlineData(Verdict.Yes,
        "0 invoke cas [7 [nil 1]]|0 ok cas [7 [nil 1]]|1 invoke read [8 nil]|1 ok read [8 nil]")]
    [InlineData(Verdict.No, "0 invoke write [7 1]|0 ok write [7 1]|1 invoke read [7 nil]|1 ok read [7 nil]")]
    [InlineData(Verdict.Yes, "0 invoke cas [1 2]|1 invoke write 1|1 ok write nil|0 ok cas [1 2]")]
    // The key may be in a field, which a completion need not repeat.
    [InlineData(Verdict.Yes, WroteA1 + "0 invoke write 2 :key :b|0 ok write 2|0 invoke read nil :key :a|0 ok read 1")]
    [InlineData(Verdict.No, WroteA1 + "0 invoke read nil :key :b|0 ok read 1 :key :b")]
    [InlineData(Verdict.Yes, WroteA1 + "0 invoke cas [1 2] :key :a|0 ok cas [1 2] :key :a :node \"n1\"")]
    [InlineData(Verdict.Yes, Wrote1 + "0 invoke write 2|0 info write 2 :anything true")]
    [InlineData(Verdict.Yes, Wrote1 + "0 invoke write 2|0 fail write 2 :anything true")]
    [InlineData(Verdict.Yes, "0 invoke write 1 :client-id 3|0 ok write 1 :client-id 3 :version 7")]
    // Values are compared as in Clojure.
    [InlineData(Verdict.Yes, Wrote1 + "1 invoke read nil|1 ok read 1N")]
    [InlineData(Verdict.No, Wrote1 + "1 invoke read nil|1 ok read \"1\"")]
    public void The_verdict_follows_the_meaning_of_the_entries(Verdict verdict, string entries) =>
        Assert.Equal(verdict, LinearizabilityChecker.Check(Read(Lines(entries))).Verdict);

    [Theory]
    [InlineData("", "", "")]
    [InlineData("\uFEFF; a comment\n[", "", "]")]
    [InlineData("(", "#jepsen.history.Op", ")")]
    [InlineData("", "#jepsen.history.Op", "")]
    public void The_order_of_the_entries_overrides_their_times(string before, string tag, string after)
    {
        var history = Read($$$"""
            {{{before}}}{{{tag}}}{:index 0, :time 100, :type :invoke, :process 0, :f :write, :value [3 4]}
            {{{tag}}}{:time 150, :type :info, :process :nemesis, :f :start, :value [:isolated {"n1" #{"n2"}}]}
            {{{tag}}}{:time 300, :type :ok, :process 0, :f :write, :value [3 4]}
            {{{tag}}}{:time 200, :type :invoke, :process 1, :f :read, :value [3 nil]}
            {{{tag}}}{:type :fail, :process 1, :f :read, :error [11 "not a leader"]}{{{after}}}
            """);

        Assert.Equal(
            ["0: set 3 \"4\" True 100..300", "1: get 3 False 301..302"],
            history.Operations.Select(static op => $"{op.Client}: {op.Describe()} {op.Ok} {op.Start}..{op.End}"));
    }

    [Theory]
    [InlineData("0 invoke txn [[:append 1 2]]", "line 1: :f is :txn; expected :read, :write or :cas, because only")]
    [InlineData("0 invoke add 1", "line 1: :f is :add; expected")]
    [InlineData("0 invoke read nil|0 ok read #{1}", "line 2: the :value of this :read is #{1}; expected VALUE")]
    [InlineData("0 invoke read nil|0 ok read [1 2]", "line 2: the :value of this :read is [1 2]; expected VALUE")]
    [InlineData("0 invoke write [1 [nil 2]]", "line 1: the :value of this :write is [1 [nil 2]]; expected VALUE or [")]
    [InlineData("0 invoke write [1 2]|1 invoke cas [1 2]",
        "line 2: the :value of this :cas is [1 2]; expected [KEY [OLD NEW]], because line 1 has a key")]
    [InlineData("0 invoke read [1 nil]|0 ok read [2 5]", "line 2: :value is [2 5]; expected the arguments of")]
    [InlineData("0 invoke cas [1 nil]", "line 1: a :cas to nil cannot be checked")]
    [InlineData("0 ok read 1", "line 1: process 0 has no :read in progress")]
    [InlineData("0 invoke write 1|0 ok read 1", "line 2: process 0 has no :read in progress")]
    [InlineData("0 invoke write 1|0 invoke write 2", "line 2: process 0 has not completed its operation of line 1")]
    [InlineData("\"c1\" invoke write 1", "line 1: :process is \"c1\"; expected an integer or :nemesis")]
    [InlineData("\"c1\" info write 1", "line 1: :process is \"c1\"; expected an integer or :nemesis")]
    [InlineData("0 invoke write 1 :register 7", "line 1: the field :register is unknown")]
    [InlineData("0 invoke cas [1 2]|0 ok cas [1 2] :swapped? false", "line 2: the field :swapped? is unknown")]
    [InlineData("0 invoke write 1 :version 7", "line 1: the field :version is unknown")]
    [InlineData("0 invoke write 1|0 info write 1 :type :ok", "line 2: the field :type appears twice")]
    [InlineData("0 invoke write 1 :value 2", "line 1: the field :value appears twice")]
    [InlineData("0 invoke write 1 :key [1 2]", "line 1: :key is [1 2]; a key cannot be a collection")]
    [InlineData("0 invoke write [1 2] :key 1", "line 1: the :value of this :write is [1 2]; expected VALUE, because")]
    [InlineData(WroteA1 + "0 invoke read nil", "line 3: only one of this :invoke and that of line 1 has a :key")]
    [InlineData(Wrote1 + "0 invoke read nil :key :a", "line 3: only one of this :invoke and that of line 1 has a :key")]
    [InlineData("0 invoke read nil|0 ok read 1 :key :a", "line 2: the :key differs from that of the :invoke of line 1")]
    [InlineData("0 invoke write 1|0 fail write 1", "no operation succeeded")]
    [InlineData("0 done write 1", "line 1: :type is :done; expected")]
    [InlineData(Wrote1 + "0 invoke write \"1", "line 3: a \" is never closed")]
    [InlineData(Wrote1 + "0 invoke write 1 :error", "line 3: a map has a key without a value")]
    public void Anything_else_is_refused(string entries, string said) => Assert.StartsWith(
        said, Assert.Throws<HistoryException>(() => Read(Lines(entries))).Message, StringComparison.Ordinal);

    private static string Lines(string entries) => string.Join('\n', entries.Split('|')
        .Select(static entry => entry.Split(' ', 4))
        .Select(static part => $"{{:process {part[0]}, :type :{part[1]}, :f :{part[2]}, :value {part[3]}}}"));

    private static History Read(string text) => HistoryFile.Read(new MemoryStream(Encoding.UTF8.GetBytes(text)));
}
