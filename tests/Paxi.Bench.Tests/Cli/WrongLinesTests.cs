using Paxi.Bench.Cli;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Bench.Tests.Cli;

/// <summary>What is wrong is told in one line with status 2, before a folder is made or a process started.</summary>
public sealed class WrongLinesTests
{
    [Theory]
    [InlineData("local --set paxi.batch.pipeline=abc", "paxi.batch.pipeline = abc: it must be a whole number of at least 1 (--set)")]
    [InlineData("local --algorithm wpaxos --zones 3 --set paxi.grid.fz=3", "fz = 3 must be from 0 to 2, less than the number of zones (--set)")]
    [InlineData("local --algorithm kpaxos --set paxi.partition=x", "(--set)")]
    [InlineData("local --algorithm wpaxos --zones 3 --set paxi.read=leader,grid.fz=3", "fz = 3 must be from 0 to 2")]
    [InlineData("regions --periods 3", "need --workload realistic")]
    [InlineData("compare paxos @nowhere", "@nowhere cannot be read")]
    [InlineData("compare paxos paxos:--zones~99", "--zones is '99'")]
    [InlineData("wan --second 3", "unknown option or argument '--second'")]
    [InlineData("wan paxos rafts", "'rafts' does not name a known algorithm")]
    [InlineData("wan wpaxos:--set~fz=1", "did you mean grid.fz?")]
    [InlineData("wan paxos paxos", "'paxos' appears twice")]
    [InlineData("wan paxos paxos:--nodes~2 --over nodes=1 --clients 1 --warm-up 0 --seconds 1", "appears twice")]
    [InlineData("wan paxos --algorithm raft", "add raft as a candidate")]
    [InlineData("wan paxos wpaxos:--set~grid.fz=9", "wpaxos --set grid.fz=9: ")]
    [InlineData("wan --over locality=1 --workload uniform", "--over locality requires --workload local")]
    [InlineData("wan --over clients=1,2 --rate 5", "needs a closed loop")]
    [InlineData("wan --over zones=6", "only 5 regions")]
    [InlineData("wan --preload own", "--preload own requires --workload local")]
    [InlineData("chaos --faults 1s~restart", "the restart at 1s is invalid: no replica is down")]
    [InlineData(
        "chaos --faults 1s~kill~leader --algorithm wpaxos --zones 3", "wpaxos has no single leader; use 'owner'")]
    [InlineData("chaos --faults 1s~kill~owner --algorithm epaxos", "epaxos has no owners; name a replica")]
    [InlineData("chaos --faults 1s~kill~leader --algorithm abd", "abd has no single leader; name a replica")]
    [InlineData("compare paxos raft:--rate~5 --over clients=1,2", "needs a closed loop")]
    [InlineData("chaos --script nowhere", "--script nowhere cannot be read")]
    [InlineData("wan --set grid.fz=${grid.fz}", "--set must be HOCON")]
    [InlineData("echo --set x{", "--set")]
    [InlineData("embedded --set paxi.batch.pipeline=abc", "(--set)")]
    [InlineData("embedded --system dotnext --W 0.5", "use --W 1")]
    [InlineData("etcd --program /no/etcd", "/no/etcd cannot be started")]
    [InlineData("run --config nowhere.hocon", "nowhere.hocon does not exist")]
    [InlineData("run --set paxi.batch.pipeline=2", "unknown option or argument '--set'")]
    public Task A_wrong_line_is_one_line(string words, string part) =>
        AssertOneLineAsync([.. words.Split(' ').Select(static word => word.Replace('~', ' '))], part);

    [Fact]
    public Task A_data_directory_that_cannot_be_created_is_named()
    {
        var belowFile = Path.Combine(typeof(WrongLinesTests).Assembly.Location, "data");
        return AssertOneLineAsync(["local", "--data", belowFile], $"cannot create a directory in {belowFile}");
    }

    [Fact]
    public async Task A_fault_script_of_a_file_is_named_in_the_message()
    {
        var path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, "5s blow 1.1\n");
            var error = new StringWriter();
            Assert.Equal(ExitStatus.Usage, await BenchCommandLine.RunAsync(BenchCommandLine.Create(), ["chaos", "--script", path], error));
            Assert.Contains($"--script {path}: '5s blow 1.1'", error.ToString(), StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(path);
        }
    }

    private static async Task AssertOneLineAsync(string[] words, string part)
    {
        var directory = Directory.CreateTempSubdirectory("paxi-bench-tests-").FullName;
        try
        {
            string[] arguments = [.. words, "--out", Path.Combine(directory, "out")];
            var error = new StringWriter();
            var status = await BenchCommandLine.RunAsync(BenchCommandLine.Create(), arguments, error);
            Assert.Equal(ExitStatus.Usage, status);
            var line = Assert.Single(error.ToString().TrimEnd().Split('\n'));
            Assert.Contains(part, line, StringComparison.Ordinal);
            Assert.True(words[0] == "etcd" || Directory.GetFileSystemEntries(directory).Length == 0);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
