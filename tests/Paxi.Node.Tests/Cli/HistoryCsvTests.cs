using System.Text;
using Paxi.Node.Cli;
using Paxi.TestKit.Histories;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The CSV histories of the original Paxi, which only <c>paxi check</c> reads.</summary>
public sealed class HistoryCsvTests
{
    public static TheoryData<string, string> MalformedCsv => new()
    {
        { "k,a,,0", "line 2: 4 fields; expected key,input,output,start,end" },
        { "k,a,,zero,1", "line 2: start is 'zero'; expected an integer number of nanoseconds" },
        { "k,a,,0,", "line 2: end is ''; expected an integer number of nanoseconds" },
        { "k,\"a\"b,,2,3", "line 2: a \" is misplaced or never closed" },
        { "# a,\"b\nk,,a,2,3", "line 2: a \" is misplaced or never closed" },
        { "k,a,,5,4", "line 2: the end 4 is before the start 5" },
    };

    [Theory]
    [MemberData(nameof(MalformedCsv))]
    public void A_malformed_line_of_Paxis_form_is_named(string second, string said) => Assert.StartsWith(
        said, Assert.Throws<HistoryException>(() => Read("k,a,,0,1\n" + second)).Message, StringComparison.Ordinal);

    [Fact]
    public void Paxis_form_is_read()
    {
        History history = Read("""
            key,input,output,start,end
            1,a,,0,100
            1,,a,50,150
            1, null ,<nil>,200,300
            """);
        Assert.Equal(
            [OperationKind.Set, OperationKind.Get, OperationKind.Get],
            history.Operations.Select(static operation => operation.Kind));
        Assert.Equal(["a", null, null], history.Operations.Select(static operation => operation.Value));
        Assert.Equal([null, "a", null], history.Operations.Select(static operation => operation.Result));

        // The form names no clients: operations that overlap are of different ones.
        Assert.Equal([1L, 2L, 1L], history.Operations.Select(static operation => operation.Client));
        Assert.All(history.Operations, static operation => Assert.True(operation.Ok));
    }

    [Fact]
    [Trait("Category", "medium")]
    public void A_record_has_a_size_limit()
    {
        byte[] bytes = new byte[3 * HistoryCsv.LongestRecord];
        Array.Fill(bytes, (byte)'x');
        Encoding.UTF8.GetBytes("\nk,\"", bytes);
        var fault = Assert.Throws<HistoryException>(() => HistoryCsv.Read(new MemoryStream(bytes)));
        Assert.StartsWith("line 2: a record has more than", fault.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(HistoryCsv.MaxFields, "line 1: 16389 fields; expected")]
    [InlineData(3 * HistoryCsv.LongestRecord, "line 1: a record has more than 4194304 bytes")]
    public void The_fields_of_a_record_are_limited(int commas, string said) => Assert.StartsWith(
        said,
        Assert.Throws<HistoryException>(() => Read("k,a,,0,1" + new string(',', commas))).Message,
        StringComparison.Ordinal);

    private static History Read(string text) => HistoryCsv.Read(new MemoryStream(Encoding.UTF8.GetBytes(text))).History;
}
