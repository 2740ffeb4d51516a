using Paxi.Bench.Papers;
using Paxi.Bench.Wan;
using Xunit;

namespace Paxi.Bench.Tests.Wan;

public class RegionMatrixTests
{
    /// <summary>The literal check values are what the matrix and the quorums give.</summary>
    [Fact]
    public void CheckValuesFollowFromTheCompositeMatrix()
    {
        double[][] phase2 = [[0, 0, 0, 0, 0], [115, 49, 11, 11, 80], [156, 60, 49, 60, 84]];
        double[][] phase1 = [[218, 137, 156, 156, 218], [156, 115, 84, 80, 137]];
        Assert.Equal(phase2, QuorumLatencies.Phase2);
        Assert.Equal(phase1, QuorumLatencies.Phase1);
    }

    [Fact]
    public void CsvAndHoconGiveTheSameMatrix()
    {
        var csv = RegionMatrix.FromCsv("x.csv", "# round trips\n,A,B,C\nA,0,10,20.5\nB,10,0,30\nC,20.5,30,0\n");
        var hocon = RegionMatrix.FromHocon("x.hocon", "regions = [A, B, C]\nrtt {\n  A { B = 10, C = 20.5 }\n  C { B = 30 }\n}");
        Assert.Equal(["A", "B", "C"], csv.Regions);
        Assert.Equal(csv.Regions, hocon.Regions);
        for (var from = 0; from < 3; from++)
        {
            for (var to = 0; to < 3; to++)
            {
                Assert.Equal(csv[from, to], hocon[from, to]);
            }
        }

        Assert.Equal(20.5, csv[2, 0]);
    }

    [Fact]
    public void AMeasuredMatrixKeepsItsDiagonalAndAveragesEachPair()
    {
        var csv = RegionMatrix.FromCsv("x.csv", ",A,B\nA,2.5,10\nB,13,");
        var hocon = RegionMatrix.FromHocon("x.hocon", "regions = [A, B]\nrtt { A { A = 2.5, B = 10 }, B { A = 13 } }");
        Assert.All([csv, hocon, csv.Take("B", "A").Take("A", "B")], static matrix =>
            Assert.Equal((2.5, 11.5, 11.5, 0), (matrix[0, 0], matrix[0, 1], matrix[1, 0], matrix[1, 1])));
    }

    [Theory]
    [InlineData(",A,B\nA,0,10\nB,0,0", "A to B is 10 ms, but B to A is 0 ms")]
    [InlineData(",A,B\nA,0,30\nB,-10,0", "B to A is -10 ms")]
    [InlineData(",A,B\nA,0,10", "no line is for the column 'B'")]
    [InlineData(",A,B", "it has only one line")]
    [InlineData(",A,B\nA,0,\"10\nB,10,0", "line 2: a \" is misplaced or never closed")]
    [InlineData("A,B\nA,0,10\nB,10,0", "line 1: it must name the region of each column after the first")]
    [InlineData(",A,B\nA,0,10\nC,10,0", "line 3 is for 'C', which the first line does not name")]
    [InlineData(",A,B\nA,0,10\nB,10,0\nA,0,10", "line 4 is a second line for 'A'")]
    [InlineData(",A,B\nA,0,\nB,10,0", "line 2: the round trip from A to B is empty")]
    [InlineData(",A,B\nA,0,10,5\nB,10,5,0", "write decimals with a point")]
    [InlineData(",A,B\nA,0,x\nB,1,0", "'x' is not a round-trip time")]
    [InlineData(",A,B\nA,-1,10\nB,10,0", "A to A is -1 ms")]
    [InlineData(",A,A\nA,0,0", "with distinct names")]
    [InlineData("", "the file is empty")]
    [InlineData(
        ";A;B\nA;0;1.234\nB;1.234;0", "line 2: '1.234' is ambiguous: it may have a decimal or a thousands separator")]
    [InlineData("Round trips\n,A,B\nA,0,1\nB,1,0", "delete any title above it")]
    [InlineData(",é,B\ne\u0301,0,1\nB,1,0", "has a combining accent")]
    [InlineData("# region,A,B\nA,0,10\nB,10,0", "Line 1 was skipped as a comment")]
    [InlineData(",A,#B\nA,0,10\n#B,10,0", "Line 3 was skipped as a comment")]
    public void BadCsvIsOneLine(string text, string expected)
    {
        var fault = Assert.Throws<ArgumentException>(() => RegionMatrix.FromCsv("x.csv", text));
        Assert.Contains(expected, fault.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', fault.Message);
    }

    [Theory]
    [InlineData("m.csv", "sep=;\r\n;Zürich;B\r\nZürich;0;20,5\r\nB;20,5;0\r\n;;", 65001)]
    [InlineData("m.txt", "ms\tZürich\tB\rB\t20.5\t0\rZürich\t0\t20.5", 1200)]
    [InlineData("m.csv", "\"\",\"Zürich\",\"B\"\n\"Zürich\",\"0\",\"20.5\"\n\"B\",\"20.5\",\"0\"", 65001)]
    [InlineData("M.HOCON", "{ regions = [Zürich, B], rtt { Zürich { B = 20.5 }, } }", 1200)]
    public void AFileIsReadAsItWasSaved(string name, string text, int codePage)
    {
        var directory = Directory.CreateTempSubdirectory("paxi-matrix-");
        try
        {
            var path = Path.Combine(directory.FullName, name);
            File.WriteAllText(path, text, System.Text.Encoding.GetEncoding(codePage));
            var matrix = RegionMatrix.Find(path);
            Assert.Equal(("Zürich B", 20.5), (string.Join(' ', matrix.Regions), matrix[0, 1]));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData(",east,west\neast,,10\nwest,10,")]
    [InlineData("ms,east,west\nwest,10,-\neast,-,10")]
    [InlineData("ms,east,west,note\neast,0,10,measured twice\nwest,10,0,")]
    [InlineData(",EAST,WEST\neast,0,10\nwest,10,0")]
    [InlineData(";;;;\n;;east;west;\n;east;0;10,0;\n;;;;\n;west;10,0;0;")]
    [InlineData("# Measured in May, June, and \"July\".\n|east|west\neast|0|10\nwest|10|0")]
    [InlineData("\teast\twest\neast\t\t10\nwest\t10\t")]
    public void ATableIsReadAsPeopleLayItOut(string text)
    {
        var matrix = RegionMatrix.FromCsv("x.csv", text);
        Assert.Equal(("east west", 10), (string.Join(' ', matrix.Regions), matrix[0, 1]));
    }

    [Theory]
    [InlineData("A { B = 10 }, B { A = 0 }", "A to B is 10 ms, but B to A is 0 ms")]
    [InlineData("A { B = 10, C = 20 }", "rtt.A.C does not name two of the regions, which are A, B")]
    [InlineData("A { B = 10 }, C { A = 20 }", "rtt.C.A does not name")]
    [InlineData("A { A = -5, B = 10 }", "A to A is -5 ms")]
    [InlineData("A = 10", "rtt.A does not name")]
    [InlineData("A { B = [10] }", "rtt.A.B: '' is not a round-trip time")]
    public void NoValueOfAHoconFileIsIgnored(string trips, string expected)
    {
        var text = $"regions = [A, B]\nrtt {{ {trips} }}";
        var fault = Assert.Throws<ArgumentException>(() => RegionMatrix.FromHocon("x.hocon", text));
        Assert.Contains(expected, fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void OnlyTheSelectedRegionsAreLimitedAndChecked()
    {
        // Only the round trip between r2 and r7 is valid, and r0 has two lines.
        string[] names = [.. Enumerable.Range(0, 3_000).Select(static number => $"r{number}")];
        var csv = $",{string.Join(',', names)}\nr0,x\nr2,,,,,,,,10\nr7,,,10\n"
            + string.Join('\n', names.Except(["r2", "r7"]));
        var hocon = $"regions = [{string.Join(',', names)}]\nrtt {{ r2.r7 = 10, r0.r2 = x }}";
        Func<string[]?, RegionMatrix>[] readers =
        [
            selected => RegionMatrix.FromCsv("x.csv", csv, selected),
            selected => RegionMatrix.FromHocon("x.hocon", hocon, selected),
        ];
        Assert.All(readers, static read =>
        {
            var matrix = read(["r7", "r2"]);
            Assert.Equal(("r2 r7", 10), (string.Join(' ', matrix.Regions), matrix[0, 1]));
            Assert.Contains("the limit is 16, so select some with --regions", Refusal(null), StringComparison.Ordinal);
            Assert.Contains("r0", Refusal(["r0", "r2"]), StringComparison.Ordinal);
            Assert.Contains("region s1", Refusal(["r2", "s1"]), StringComparison.Ordinal);

            string Refusal(string[]? selected) => Assert.Throws<ArgumentException>(() => read(selected)).Message;
        });
    }

    [Fact]
    public void ARowHasASizeLimit()
    {
        var text = $",A,B\nA,0,10{new string(',', 4 * MatrixRows.MaxRowBytes)}\nB,10,0";
        var fault = Assert.Throws<ArgumentException>(() => RegionMatrix.FromCsv("x.csv", text));
        Assert.Contains("more than 262144 bytes", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AMissingPairIsNamed()
    {
        var fault = Assert.Throws<ArgumentException>(() => RegionMatrix.FromHocon("x.hocon", "regions = [A, B, C]\nrtt.A.B = 10\nrtt.A.C = 5"));
        Assert.Contains("rtt.B.C is missing", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AnUnknownMatrixOrRegionIsNamed()
    {
        Assert.Contains("composite, ppm", Assert.Throws<ArgumentException>(() => RegionMatrix.Find("no-such")).Message, StringComparison.Ordinal);
        Assert.Contains("T, C, O, V, I", Assert.Throws<ArgumentException>(() => RegionMatrix.Composite.Take("C", "X")).Message, StringComparison.Ordinal);
    }
}
