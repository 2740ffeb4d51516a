using Paxi.Bench.Cli;
using Paxi.Bench.Processes;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Bench.Tests.Cli;

public sealed class BuildOptionTests
{
    [Theory]
    [InlineData("local")]
    [InlineData("sweep --over clients=1,2")]
    [InlineData("compare paxos raft")]
    [InlineData("chaos")]
    [InlineData("rest")]
    [InlineData("regions")]
    [InlineData("queue")]
    [InlineData("versus-etcd")]
    [InlineData("jobs")]
    public async Task Every_command_that_starts_servers_checks_the_build(string command) => Assert.Contains(
        "--paxi 'no-such.dll' is not a file", await ErrorAsync(command, "no-such.dll"), StringComparison.Ordinal);

    [Theory]
    [InlineData("paxi.tar.gz", "cannot be started")]
    [InlineData("paxi.dll", "did not print a version of paxi")]
    [Trait("Category", "processes")]
    public async Task A_file_that_is_no_build_is_a_usage_error(string name, string reason)
    {
        using var directory = new TemporaryDirectory(null);
        var file = Path.Combine(directory.Path, name);
        await File.WriteAllTextAsync(file, "not a program");

        Assert.Matches($"--paxi .*{reason}.*give the path of", await ErrorAsync("local", file));
    }

    private static async Task<string> ErrorAsync(string command, string build)
    {
        var error = new StringWriter();
        string[] arguments = [.. command.Split(' '), "--paxi", build];
        Assert.Equal(ExitStatus.Usage, await BenchCommandLine.RunAsync(BenchCommandLine.Create(), arguments, error));
        return Assert.Single(error.ToString().TrimEnd().Split('\n'));
    }
}
